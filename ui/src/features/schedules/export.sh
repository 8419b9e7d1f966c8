# Exports the data of all agents to the folder DESTINATION.
case $DESTINATION in "~" | "~/"*) DESTINATION="$HOME${DESTINATION#?}" ;; esac

# A job may not read the data of agents, so the export acts as the user of this computer.
exec env -u COVEY_ACCESS_TOKEN covey data export "$DESTINATION"
