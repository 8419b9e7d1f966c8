//! Life cycle of the app: starts the node, opens the window, and ends both together.
//!
//! The desktop app is a Tauri program that runs a node as its child process. The window shows the
//! panel, which reaches the node through `ipc`. The app outlives its window and stays in the tray,
//! so that agents keep running.

use covey_api::pipe::{End, FailureKind};
use tauri::{App, AppHandle, Builder, Context, Manager as _, RunEvent, Wry, plugin::TauriPlugin};

use crate::{
    arguments::Arguments,
    failure, ipc, links,
    node_process::Core,
    subscriptions::Subscriptions,
    tray::{self, watch},
    tray_support,
    window::{
        self, closing,
        notice::{self, Choice, Notice, Notices},
    },
};

/// Runs until the app is quit.
///
/// # Errors
///
/// Errors of the window system; nothing was started.
pub(crate) fn run(arguments: &Arguments) -> tauri::Result<()> {
    let mut context = context();
    let identifier = covey_os::desktop::app_id(&arguments.profile);
    context.config_mut().identifier.clone_from(&identifier);

    let setup_arguments = arguments.clone();
    let builder = Builder::default()
        .plugin(single_instance(identifier))
        .register_uri_scheme_protocol(notice::SCHEME, |context, request| {
            notice::serve_page(context.app_handle(), &request)
        })
        .manage(Subscriptions::default())
        .manage(Notices::default())
        .invoke_handler(tauri::generate_handler![
            ipc::call,
            ipc::subscribe,
            ipc::see,
            ipc::unsubscribe,
            ipc::read_switches,
            ipc::set_switch,
            ipc::choose_paths,
            ipc::save_file
        ])
        .setup(move |app| {
            start(app, &setup_arguments);
            Ok(())
        });

    builder.build(context)?.run(on_event);
    Ok(())
}

/// Configuration, panel, icons and permissions that the build embedded.
fn context() -> Context<Wry> {
    tauri::generate_context!()
}

/// Handles an event of Tauri's event loop.
fn on_event(app: &AppHandle, event: RunEvent) {
    let Some(core) = app.try_state::<Core>() else { return };

    // macOS delivers a link as an event; other systems start the program again with the link as an
    // argument.
    #[cfg(target_os = "macos")]
    if let RunEvent::Opened { urls } = &event {
        urls.iter().for_each(|url| show(app, Some(url.as_str())));
    } else if let RunEvent::Reopen { .. } = &event {
        // A click in the Dock or the Finder starts no second instance.
        window::show(app);
    }

    if let RunEvent::ExitRequested { code: None, api, .. } = event {
        // Closing the last window does not stop the node.
        api.prevent_exit();
    } else if let RunEvent::Exit = event {
        core.stop();
    }
}

/// Shows the panel, at the page that `link` points to if there is one.
fn show(app: &AppHandle, link: Option<&str>) {
    match link {
        Some(link) => window::show_at(app, &links::location(link)),
        None => window::show(app),
    }
}

/// Enforces a single instance: a second start shows the window of the first, and exits.
fn single_instance(identifier: String) -> TauriPlugin<Wry> {
    tauri_plugin_single_instance::Builder::new()
        .dbus_id(identifier)
        .callback(|app, arguments, _folder| show(app, links::find(&arguments)))
        .build()
}

/// Starts the node and shows the panel, or a notice if the node does not start.
fn start(app: &App, arguments: &Arguments) {
    let app = app.handle();
    app.manage(arguments.clone());

    let handle = app.clone();
    let core = match Core::start(&arguments.profile, move |end| on_end(&handle, end)) {
        Ok(core) => core,
        // At login, a service that already runs the node leaves the app nothing to do.
        Err(failure) if arguments.hidden && matches!(failure.kind, FailureKind::Locked) => {
            closing::quit(app);
            return;
        }
        Err(failure) => {
            tracing::warn!(error = %failure.detail, "node did not start");
            notice::show(app, &failure::notice(failure));
            return;
        }
    };

    // A signal also quits an app whose node has stopped already.
    #[cfg(unix)]
    {
        let handle = app.clone();
        app.manage(core.stop_at_signals(move || on_end(&handle, End::Requested)));
    }

    tray::create(app);
    app.manage(watch::follow(app, &core));
    app.manage(core);

    // Without a tray icon, a hidden app would be out of reach, so the window opens anyway.
    if !arguments.hidden || !tray_support::is_shown(app) {
        show(app, arguments.link.as_deref());
    }
}

/// Quits after a requested stop; shows a notice after a fault.
fn on_end(app: &AppHandle, end: End) {
    let handle = app.clone();
    let result = app.run_on_main_thread(move || match end {
        End::Requested => closing::quit(&handle),
        End::Duplicate(detail) => on_stopped(&handle, &duplicate_notice(detail)),
        End::Fault(detail) => on_stopped(&handle, &fault_notice(detail)),
    });

    if let Err(error) = result {
        tracing::debug!(%error, "app is ending");
    }
}

fn on_stopped(app: &AppHandle, notice: &Notice) {
    tray::update(app, None);
    notice::show(app, notice);
}

fn duplicate_notice(detail: String) -> Notice {
    Notice {
        label: "stopped",
        title: "This computer runs a copy of another one".to_owned(),
        text: vec![
            "Covey's data folder was copied from a computer that is still running, so Covey on \
             this one has stopped."
                .to_owned(),
            "As a new computer it starts with a clean folder and can join the cluster. The copied \
             data is moved to a folder beside it."
                .to_owned(),
        ],
        detail,
        choices: &[Choice::Separate, Choice::Quit],
    }
}

fn fault_notice(detail: String) -> Notice {
    Notice {
        label: "stopped",
        title: "Covey has stopped".to_owned(),
        text: vec![
            "An internal error stopped Covey on this computer. Its agents start on other \
             computers where they can. Their files stay on this disk."
                .to_owned(),
            "Try again to restart Covey, and please report the text below.".to_owned(),
        ],
        detail,
        choices: &[Choice::Restart, Choice::Quit],
    }
}
