using Orchestrator.Cli.Commands.Backups;
using Orchestrator.Cli.Commands.Doctor;
using Orchestrator.Cli.Commands.Events;
using Orchestrator.Cli.Commands.Images;
using Orchestrator.Cli.Commands.Info;
using Orchestrator.Cli.Commands.Networks;
using Orchestrator.Cli.Commands.Nodes;
using Orchestrator.Cli.Commands.Placements;
using Orchestrator.Cli.Commands.Secrets;
using Orchestrator.Cli.Commands.Services;
using Orchestrator.Cli.Commands.Stacks;
using Orchestrator.Cli.Commands.Swarm;
using Orchestrator.Cli.Commands.Tasks;
using Orchestrator.Cli.Commands.Tokens;
using Orchestrator.Cli.Commands.Volumes;
using Orchestrator.Cli.Commands.Webhooks;
using Orchestrator.Cli.Completion;

namespace Orchestrator.Cli.Commands;

/// <summary>All commands over the API, by name. Naming one builds nothing.</summary>
internal static class Catalog
{
    public static CommandEntry Root { get; } = new("swarmnet", "Turns Linux hosts into a container cluster.")
    {
        Children =
        [
            .. OfHost,
            new("node", "Manage the hosts of the cluster")
            {
                Children =
                [
                    new("ls", "List the nodes") { Aliases = ["list"], Build = NodeListCommand.Build },
                    new("inspect", "Show everything about nodes") { Build = NodeInspect.Build },
                    new("ps", "List the tasks on nodes") { Build = NodeTasksCommand.Build },
                    new("update", "Change a node") { Build = NodeUpdate.Build },
                    new("promote", "Make nodes managers") { Build = NodeRoles.BuildPromote },
                    new("demote", "Make managers workers") { Build = NodeRoles.BuildDemote },
                    new("rm", "Remove nodes from the cluster") { Aliases = ["remove"], Build = NodeRemove.Build },
                ],
            },
            new("service", "Manage services")
            {
                Children =
                [
                    new("create", "Create a service") { Build = ServiceCreate.Build },
                    new("ls", "List the services") { Aliases = ["list"], Build = ServiceListCommand.Build },
                    new("ps", "List the tasks of services") { Build = ServiceTasks.Build },
                    new("inspect", "Show everything about services") { Build = ServiceInspect.Build },
                    new("update", "Change a service") { Build = ServiceUpdate.Build },
                    new("scale", "Set the number of tasks") { Build = ServiceScale.Build },
                    new("rollback", "Go back to the previous specification") { Build = ServiceRollback.Build },
                    new("history", "Show what a service was, and what was changed") { Build = ServiceHistory.Build },
                    new("promote", "Let an update go on that waits") { Build = ServiceDecision.BuildPromote },
                    new("abort", "Take an update back that is not through") { Build = ServiceDecision.BuildAbort },
                    new("run", "Run a job once more") { Build = ServiceRun.Build },
                    new("wait", "Wait for the end of a job") { Build = ServiceWait.Build },
                    new("rm", "Remove services") { Aliases = ["remove"], Build = ServiceRemove.Build },
                    new("logs", "Show the logs of a service or a task") { Build = ServiceLogs.Build },
                    new("hook", "Let others give a service new images") { Build = DeployWebhookCommand.Build },
                ],
            },
            new("network", "Manage networks")
            {
                Children =
                [
                    new("create", "Create a network") { Build = NetworkCreate.Build },
                    new("ls", "List the networks") { Aliases = ["list"], Build = NetworkListCommand.Build },
                    new("inspect", "Show everything about networks") { Build = NetworkInspect.Build },
                    new("rm", "Remove networks") { Aliases = ["remove"], Build = NetworkRemove.Build },
                    new("prune", "Remove all networks that nobody uses") { Build = NetworkPrune.Build },
                ],
            },
            new("volume", "Manage the local volumes of services")
            {
                Children =
                [
                    new("ls", "List volumes and their nodes") { Aliases = ["list"], Build = VolumeListing.BuildList },
                    new("inspect", "Show the details of volumes") { Build = VolumeListing.BuildInspect },
                    new("reset", "Start on an empty volume or another copy") { Build = VolumeChanges.BuildReset },
                    new("rm", "Delete volumes") { Aliases = ["remove"], Build = VolumeChanges.BuildRemove },
                ],
            },
            new("stack", "Manage what Compose files describe")
            {
                Children =
                [
                    new("deploy", "Make the cluster have what Compose files say")
                    {
                        Aliases = ["up"], Build = StackDeploy.Build,
                    },
                    new("diff", "Show what a deployment would change") { Build = StackDeploy.BuildDiff },
                    new("ls", "List the stacks") { Aliases = ["list"], Build = StackListCommand.Build },
                    new("services", "List the services of a stack") { Build = StackServices.Build },
                    new("ps", "List the tasks of a stack") { Build = StackTasks.Build },
                    new("config", "Print Compose files as one") { Build = StackConfig.Build },
                    new("logs", "Show the logs of a stack") { Build = StackLogs.Build },
                    new("rm", "Remove stacks") { Aliases = ["remove", "down"], Build = StackRemove.Build },
                ],
            },
            OfFiles(TaskFileClient.Secret),
            OfFiles(TaskFileClient.Config),
            new("hook", "Tell addresses outside what happens in the cluster")
            {
                Children =
                [
                    new("create", "Create a hook") { Build = EventWebhookCreate.Build },
                    new("ls", "List the hooks") { Aliases = ["list"], Build = EventWebhookListCommand.Build },
                    new("inspect", "Show everything about hooks") { Build = EventWebhookCommands.BuildInspect },
                    new("deliveries", "Show what became of the last events") { Build = EventWebhookDeliveries.Build },
                    new("redeliver", "Send events once more") { Build = EventWebhookDeliveries.BuildRedeliver },
                    new("rm", "Remove hooks") { Aliases = ["remove"], Build = EventWebhookCommands.BuildRemove },
                ],
            },
            new("swarm", "The words of docker swarm, for the commands above")
            {
                Children =
                [
                    .. OfHost,
                    new("ca", "Show the certificate that every node trusts") { Build = ClusterCertificate.Build },
                ],
            },
            new("explain", "Say where tasks would go, and what each node lacks")
            {
                Children =
                [
                    new("service", "Explain the next task of a service") { Build = ExplainCommands.BuildService },
                    new("task", "Explain where a task is, or why it waits") { Build = ExplainCommands.BuildTask },
                    new("node", "Explain what a node takes and refuses") { Build = ExplainCommands.BuildNode },
                ],
            },
            new("ui", "Open the page of the cluster in a browser") { Build = WebUiCommand.Build },
            new("top", "Show what running tasks use") { Build = TopCommand.Build },
            new("login", "Keep credentials for a registry of images") { Build = RegistryLogin.BuildLogin },
            new("logout", "Forget credentials for a registry of images") { Build = RegistryLogin.BuildLogout },
            new("rebalance", "Move tasks to nodes that joined or came back") { Build = RebalanceCommand.Build },
            new("backup", "Write the cluster's state to an encrypted file") { Build = ClusterBackup.Build },
            new("restore", "Make this host the manager of a cluster from a backup")
            {
                Build = ClusterRestoreCommand.Build,
            },
            new("rotate-key", "Give this manager's log a new key") { Build = KeyRotate.Build },
            new("doctor", "Look for what is wrong with this host and its cluster") { Build = DoctorCommand.Build },
            new("log-level", "Show or change how much the daemon writes to its log") { Build = LogLevelCommand.Build },
            new("events", "Show what happens in the cluster") { Build = EventsCommand.Build },
            new("info", "Show this host and its part in the cluster") { Build = InfoCommand.Build },
            new("version", "Show the versions of this command and of the daemon") { Build = VersionCommand.Build },
            new("completion", "Print a completion script for a shell") { Build = CompletionCommand.Build },
            new("manual", "Print the page for man") { Build = BuildManual, Hidden = true },
            new(Completion.CompletionScripts.Hook, "Answer a completion script") { Build = CompletionHook.Build,
                Hidden = true },
        ],
    };

    private static CommandEntry OfFiles(ArgumentKind kind) => new(kind.Word, $"Manage {kind.Word}s")
    {
        Children =
        [
            new("create", $"Create a {kind.Word}") { Build = () => TaskFileCreate.Build(kind) },
            new("ls", $"List the {kind.Word}s") { Aliases = ["list"], Build = () => TaskFileListCommand.Build(kind) },
            new("inspect", $"Show everything about {kind.Word}s") { Build = () => TaskFileInspect.Build(kind) },
            new("update", $"Give a {kind.Word} other data") { Build = () => TaskFileUpdate.Build(kind) },
            new("history", $"Show the versions of a {kind.Word}") { Build = () => TaskFileHistory.Build(kind) },
            new("rollback", $"Give a {kind.Word} its data from before")
            {
                Build = () => TaskFileUpdate.BuildRollback(kind),
            },
            new("rm", $"Remove {kind.Word}s") { Aliases = ["remove"], Build = () => TaskFileRemove.Build(kind) },
        ],
    };

    private static CliCommand BuildManual() => new("manual", "Print the page for man.", (run, _) =>
    {
        ManualPage.Write(run.Out, VersionCommand.Own, Root, run.Context.HostCommands);
        return Task.FromResult(ExitCode.Ok);
    })
    {
        Examples = ["swarmnet manual | man -l -"],
    };

    /// <summary>A host's way into a cluster and out of it: <c>swarmnet init</c>, as docker has it <c>swarm init</c>.
    /// </summary>
    private static CommandEntry[] OfHost =>
    [
        new("init", "Start a cluster on this host") { Build = ClusterInit.Build },
        new("join", "Join this host to a cluster") { Build = ClusterJoinCommand.Build },
        new("update", "Change settings of the cluster") { Build = ClusterUpdate.Build },
        new("leave", "Take this host out of its cluster") { Build = ClusterLeave.Build },
        new("join-token", "Show or replace the tokens that let hosts join") { Build = JoinTokenCommand.Build },
    ];
}
