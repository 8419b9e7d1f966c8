//! Commands of this extension. The macro [`commands!`](covey_node::commands) explains a row.

#![expect(unused_qualifications, reason = "a row names the module of its handler")]

mod home;
mod import;
mod mount;
mod stack;
mod stack_text;

use covey_import::{ClusterFile, FileDiff, ImportComparison, ImportPlan};

pub use self::{import::*, mount::*, stack::*, stack_text::*};

covey_node::commands! {
    "import.identify" import::identify: IdentifyFile => FileIdentity,
        Admin Read "Show the kind of a file" "Recognize a compose file, a Procfile, an MCP \
        configuration, a workflow or a folder." ["drop", "format"];
    "import.plan" import::plan: PlanImport => ImportPreview,
        Admin Read "Preview an import" "List the agents of a compose file, a Procfile or an MCP \
        configuration, and all that differs." ["docker", "compose", "procfile", "mcp"], Remote;
    "import.classify" mount::classify: ClassifyImport => ImportPlan,
        Admin Read "Classify the mounts of a plan" "Measure the folders and volumes of a plan, and \
        decide which get snapshots." ["bind", "volume", "size"];
    "import.compare" import::compare: CompareImport => ImportComparison,
        Admin Read "Compare a file with the cluster" "List the agents and schedules that a plan \
        would add, change and remove." ["diff", "dry run", "apply"];
    "import.start" import::start: StartImport => Vec<ImportOutcome>,
        Admin T1 "Import a file" "Add and change the agents and schedules of a compose file, a \
        Procfile or an MCP configuration." ["apply", "docker", "compose", "procfile", "mcp", "yaml"], Remote;
    "stack.text" stack_text::text: GetStackText => StackText,
        Admin Read "Show the compose text of a stack" "Read the compose files of a stack, and \
        the names of its variables." ["yaml", "env", "docker"];
    "stack.plan" stack_text::plan: PlanStack => ImportPreview,
        Admin Read "Preview a compose text" "List what a pasted or edited compose text would \
        change." ["yaml", "diff", "dry run"], Remote;
    "stack.apply" stack_text::apply: ApplyStack => Vec<ImportOutcome>,
        Admin T1 "Add a compose stack" "Start a stack from pasted compose text, or update one \
        from its edited text." ["docker", "yaml", "paste", "edit"], Remote;
    "stack.compare_versions" stack_text::compare_versions: CompareStackVersions => Vec<FileDiff>,
        Admin Read "Compare versions of a stack" "List the lines that differ between the compose \
        texts of two versions." ["yaml", "diff", "history"];
    "stack.compare_file" stack_text::compare_file: CompareStackFile => Vec<FileDiff>,
        Admin Read "Compare a stack with its file" "List the lines in which the files on this \
        computer differ from the text that runs." ["yaml", "diff", "compose"], Remote;
    "stack.save_file" stack_text::save_file: SaveStackFile => (),
        Admin T1 "Save a stack to its file" "Overwrite the compose and environment files of a \
        stack with the text that runs." ["yaml", "write", "compose"], Remote;
    "stack.list" stack::list: ListFoundStacks => FoundStacks,
        Admin Read "List the stacks of Compose" "List the stacks that Docker Compose runs on \
        each computer, and that Covey can adopt." ["adopt", "docker", "compose"];
    "stack.progress" stack::progress: GetStackProgress => Vec<StackProgress>,
        Observer Read "Show adoptions and releases" "Show the step of each adoption and release \
        here, and on the computers that you manage." ["adopt", "copy"], Remote;
    "stack.cancel" stack::cancel: CancelStackCopy => (),
        Admin T0 "Cancel an adoption" "Stop the first copy of the data of a stack, which keeps \
        running as before." ["abort", "copy"], Remote;
    "stack.preview_adoptions" stack::preview_adoptions: PreviewAdoptions => AdoptionsPreview,
        Admin Read "Preview adoptions" "Plan the adoption of several stacks of Docker Compose, \
        and their order." ["docker", "compose", "all"], Remote;
    "stack.adopt" stack::adopt: AdoptStacks => Vec<StackOutcome>,
        Admin T1 "Adopt stacks" "Take over several stacks of Docker Compose with their data, \
        one after another." ["docker", "compose", "all"], Remote;
    "stack.preview_release" stack::preview_release: PreviewRelease => Vec<ReleasePreview>,
        Admin Read "Preview a release" "List the files that the release of stacks would \
        change, and all that prevents it." ["docker", "compose"], Remote;
    "stack.release" stack::release: ReleaseStacks => Vec<StackOutcome>,
        Admin T1 "Release stacks" "Stop stacks, and leave their data and images ready for \
        Docker Compose." ["docker", "compose", "leave", "unadopt"], Remote;
    "cluster.export" import::export: ExportCluster => ClusterFile,
        Admin Read "Export agents and schedules" "Describe all agents and schedules as a compose \
        file." ["save", "git", "yaml", "apply"];
    "data.set_mount" mount::set_class: SetMountClass => (),
        Admin T1 "Change the class of a mount" "Choose whether a folder or volume gets snapshots, \
        and follows its stack." ["bind", "volume", "share", "failover"], Remote;
}
