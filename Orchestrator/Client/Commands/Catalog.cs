using Orchestrator.Client.CommandLine.Completion;
using Orchestrator.Client.Commands.Access;
using Orchestrator.Client.Commands.Backups;
using Orchestrator.Client.Commands.Certificates;
using Orchestrator.Client.Commands.Clustering;
using Orchestrator.Client.Commands.Contexts;
using Orchestrator.Client.Commands.Doctor;
using Orchestrator.Client.Commands.Events;
using Orchestrator.Client.Commands.Gateway;
using Orchestrator.Client.Commands.Images;
using Orchestrator.Client.Commands.Imports;
using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Commands.Kubernetes;
using Orchestrator.Client.Commands.Machines;
using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Oidc;
using Orchestrator.Client.Commands.Plugins;
using Orchestrator.Client.Commands.Recovery;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Commands.ServiceAccounts;
using Orchestrator.Client.Commands.ServiceNames;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Commands.TaskAccess;
using Orchestrator.Client.Commands.Traffic;
using Orchestrator.Client.Commands.Usage;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Commands.Webhooks;
using Orchestrator.Client.Commands.WebUi;

namespace Orchestrator.Client.Commands;

/// <summary>The tree of all client commands. Commands are built lazily.</summary>
internal static class Catalog
{
    public static CommandEntry Root { get; } = new("swarmnet", "Turns Linux hosts into a container cluster.")
    {
        Children =
        [
            .. SwarmEntries,
            new("node", "Manage the nodes of the cluster", CommandTopic.Cluster)
            {
                Children =
                [
                    new("ls", "List the nodes") { Aliases = ["list"], Build = NodeListCommand.Build },
                    new("inspect", "Show the details of nodes") { Build = NodeInspect.Build },
                    new("ps", "List the tasks on nodes") { Build = NodeTasksCommand.Build },
                    new("usage", "Show the usage history of a node") { Build = UsageHistoryCommands.BuildForNode },
                    new("update", "Update a node") { Build = NodeUpdate.Build },
                    new("drain", "Move a node's tasks and volumes away") { Build = NodeDrain.Build },
                    new("promote", "Promote workers to managers") { Build = NodeRoles.BuildPromote },
                    new("demote", "Demote managers to workers") { Build = NodeRoles.BuildDemote },
                    new("replace", "Remove a dead node and restore its volumes") { Build = NodeReplace.Build },
                    new("rm", "Remove nodes from the cluster") { Aliases = ["remove"], Build = NodeRemove.Build },
                ],
            },
            MachineCommands.Entry,
            new("service", "Manage services", CommandTopic.Workload)
            {
                Children =
                [
                    new("create", "Create a service") { Build = ServiceCreate.Build },
                    new("ls", "List the services") { Aliases = ["list"], Build = ServiceListCommand.Build },
                    new("ps", "List the tasks of services") { Build = ServiceTasks.Build },
                    new("inspect", "Show the details of services") { Build = ServiceInspect.Build },
                    new("update", "Update a service") { Build = ServiceUpdate.Build },
                    new("scale", "Set the number of replicas") { Build = ServiceScale.Build },
                    new("rollback", "Roll back to an earlier revision") { Build = ServiceRollback.Build },
                    new("history", "List the revisions of a service") { Build = ServiceHistory.Build },
                    new("usage", "Show the usage history of a service")
                    {
                        Build = UsageHistoryCommands.BuildForService,
                    },
                    new("recommend", "Propose reservations and limits") { Build = RecommendCommand.Build },
                    new("promote", "Continue a canary or paused update") { Build = ServicePromoteAbort.BuildPromote },
                    new("abort", "Cancel an update in progress and roll it back")
                    {
                        Build = ServicePromoteAbort.BuildAbort,
                    },
                    new("run", "Run a job again") { Build = ServiceRun.Build },
                    new("wait", "Wait for a job to finish") { Build = ServiceWait.Build },
                    new("rm", "Remove services") { Aliases = ["remove"], Build = ServiceRemove.Build },
                    new("logs", "Show the logs of a service or a task") { Build = ServiceLogs.Build },
                    new("webhook", "Manage deploy webhooks, which update a service's image")
                    {
                        Aliases = ["hook"], Build = DeployWebhookCommand.Build,
                    },
                ],
            },
            new("service-name", "Manage DNS names with port maps over services", CommandTopic.Resource)
            {
                Children =
                [
                    new("create", "Create a service name") { Build = ServiceNameWriteCommands.BuildCreate },
                    new("ls", "List service names") { Aliases = ["list"], Build = ServiceNameCommands.BuildList },
                    new("inspect", "Show the details of service names") { Build = ServiceNameCommands.BuildInspect },
                    new("update", "Change a service name") { Build = ServiceNameWriteCommands.BuildUpdate },
                    new("rm", "Remove service names") { Aliases = ["remove"], Build = ServiceNameCommands.BuildRemove },
                ],
            },
            new("plugin", "Manage plugins", CommandTopic.Cluster)
            {
                Children =
                [
                    new("ls", "List plugins") { Aliases = ["list"], Build = PluginCommands.BuildList },
                    new("inspect", "Show the details of plugins") { Build = PluginCommands.BuildInspect },
                    new("enable", "Start a plugin") { Build = PluginUpdateCommands.BuildEnable },
                    new("disable", "Stop plugins") { Build = PluginCommands.BuildDisable },
                    new("set", "Change the settings of a plugin") { Build = PluginUpdateCommands.BuildSet },
                ],
            },
            new("network", "Manage networks", CommandTopic.Resource)
            {
                Children =
                [
                    new("create", "Create a network") { Build = NetworkCreate.Build },
                    new("ls", "List the networks") { Aliases = ["list"], Build = NetworkListCommand.Build },
                    new("inspect", "Show the details of networks") { Build = NetworkInspect.Build },
                    new("rm", "Remove networks") { Aliases = ["remove"], Build = NetworkRemove.Build },
                    new("prune", "Remove all unused networks") { Build = NetworkPrune.Build },
                    new("share", "Share a network with other namespaces") { Build = NetworkShare.Build },
                    new("unshare", "Stop sharing a network") { Build = NetworkShare.BuildUnshare },
                ],
            },
            new("certificate", "Manage the certificates of domains", CommandTopic.Resource)
            {
                Children =
                [
                    new("ca", "Print the internal CA's root certificate") { Build = CertificateCommands.BuildCa },
                    new("inspect", "Show certificates") { Build = CertificateCommands.BuildInspect },
                    new("ls", "List certificates") { Aliases = ["list"], Build = CertificateCommands.BuildList },
                    new("renew", "Renew certificates or retry their orders") { Build = CertificateCommands.BuildRenew },
                    new("settings", "Show or change the ACME settings") { Build = AcmeSettingsCommand.Build },
                ],
            },
            new("service-account", "Manage the API identities of services", CommandTopic.Resource)
            {
                Children =
                [
                    new("create", "Create a service account") { Build = ServiceAccountCommands.BuildCreate },
                    new("ls", "List service accounts") { Aliases = ["list"], Build = ServiceAccountCommands.BuildList },
                    new("rm", "Remove service accounts")
                    {
                        Aliases = ["remove"], Build = ServiceAccountCommands.BuildRemove,
                    },
                ],
            },
            new("route", "Inspect the domains of services", CommandTopic.Resource)
            {
                Children =
                [
                    new("ls", "List routes") { Aliases = ["list"], Build = RouteListCommand.Build },
                    new("logs", "Show the access log of all nodes") { Build = RouteLogsCommand.Build },
                ],
            },
            new("gateway", "Manage the gateway's settings", CommandTopic.Resource)
            {
                Children =
                [
                    new("inspect", "Show the gateway's settings") { Build = GatewayCommands.BuildInspect },
                    new("update", "Change the gateway's settings") { Build = GatewayCommands.BuildUpdate },
                ],
            },
            new("volume", "Manage the local volumes of services", CommandTopic.Resource)
            {
                Children =
                [
                    new("ls", "List volumes and their nodes") { Aliases = ["list"], Build = VolumeListing.BuildList },
                    new("inspect", "Show the details of volumes") { Build = VolumeListing.BuildInspect },
                    new("backup", "Back up a volume, or set its backup policy") { Build = VolumeBackupCommand.Build },
                    new("snapshots", "List the backups of a volume") { Build = SnapshotCommands.BuildList },
                    new("restore", "Restore a volume from a backup") { Build = SnapshotCommands.BuildRestore },
                    new("move", "Move a volume and its tasks to another node") { Build = VolumeMoveCommand.Build },
                    new("prune", "Delete stale copies of volumes") { Build = VolumeChanges.BuildPrune },
                    new("reset", "Start on an empty volume or another copy") { Build = VolumeChanges.BuildReset },
                    new("rm", "Delete volumes") { Aliases = ["remove"], Build = VolumeChanges.BuildRemove },
                ],
            },
            ImportCommands.Entry,
            new("stack", "Manage stacks defined in Compose files", CommandTopic.Workload)
            {
                Children =
                [
                    new("deploy", "Create or update a stack from Compose files")
                    {
                        Aliases = ["up"], Build = StackDeploy.Build,
                    },
                    new("diff", "Show what a deployment would change") { Build = StackDeploy.BuildDiff },
                    new("history", "List the deployments of a stack") { Build = StackHistory.Build },
                    new("rollback", "Roll a stack back to an earlier deployment") { Build = StackRollback.Build },
                    new("ls", "List the stacks") { Aliases = ["list"], Build = StackListCommand.Build },
                    new("services", "List the services of a stack") { Build = StackServices.Build },
                    new("ps", "List the tasks of a stack") { Build = StackTasks.Build },
                    new("config", "Print the merged or the deployed files") { Build = StackConfig.Build },
                    new("logs", "Show the logs of a stack") { Build = StackLogs.Build },
                    new("rm", "Remove stacks") { Aliases = ["remove", "down"], Build = StackRemove.Build },
                ],
            },
            SecretOrConfigGroup(SecretOrConfigClient.Secret),
            SecretOrConfigGroup(SecretOrConfigClient.Config),
            new("webhook", "Manage webhooks that receive cluster events", CommandTopic.Resource)
            {
                Aliases = ["hook"],
                Children =
                [
                    new("create", "Create a webhook") { Build = EventWebhookCreate.Build },
                    new("ls", "List the webhooks") { Aliases = ["list"], Build = EventWebhookListCommand.Build },
                    new("inspect", "Show the details of webhooks") { Build = EventWebhookCommands.BuildInspect },
                    new("test", "Send a test message") { Build = EventWebhookCommands.BuildTest },
                    new("deliveries", "Show recent event deliveries") { Build = EventWebhookDeliveries.Build },
                    new("redeliver", "Send events again") { Build = EventWebhookDeliveries.BuildRedeliver },
                    new("rm", "Remove webhooks") { Aliases = ["remove"], Build = EventWebhookCommands.BuildRemove },
                ],
            },
            new("swarm", "Manage the cluster with the command names of docker swarm", CommandTopic.Cluster)
            {
                Children = SwarmEntries,
            },
            new("explain", "Explain scheduling decisions", CommandTopic.Observability)
            {
                Children =
                [
                    new("service", "Explain a service's next placement") { Build = ExplainCommands.BuildService },
                    new("task", "Explain why a task is placed or pending") { Build = ExplainCommands.BuildTask },
                    new("node", "Explain which tasks a node accepts") { Build = ExplainCommands.BuildNode },
                ],
            },
            new("ui", "Open the web UI in a browser", CommandTopic.Observability) { Build = WebUiCommand.Build },
            new("top", "Show the resource usage of tasks", CommandTopic.Observability) { Build = TopCommand.Build },
            .. TaskAccessCommands.Entries,
            .. KubectlCommands.Entries,
            .. ImageCommands.Entries,
            .. AccessEntries.All,
            IdentityProviderCommands.Entry,
            .. ContextCommands.Entries,
            new("login", "Log in to an image registry", CommandTopic.Resource) { Build = RegistryLogin.BuildLogin },
            new("logout", "Log out of an image registry", CommandTopic.Resource) { Build = RegistryLogin.BuildLogout },
            new("rebalance", "Move tasks to nodes that joined or recovered", CommandTopic.Workload)
            {
                Build = RebalanceCommand.Build,
            },
            new("backup", "Back up the cluster state to an encrypted file", CommandTopic.Cluster)
            {
                Build = ClusterBackup.Build,
            },
            new("restore", "Restore a cluster from a backup, with this host as its manager", CommandTopic.Cluster)
            {
                Build = ClusterRestoreCommand.Build,
            },
            new("rotate-key", "Rotate the encryption key of this manager's Raft log", CommandTopic.Cluster)
            {
                Build = KeyRotate.Build,
            },
            new("doctor", "Diagnose problems of this host and its cluster", CommandTopic.Observability)
            {
                Build = DoctorCommand.Build,
            },
            new("log-level", "Show or change the daemon's log level", CommandTopic.Host)
            {
                Build = LogLevelCommand.Build,
            },
            new("events", "Show cluster events", CommandTopic.Observability) { Build = EventsCommand.Build },
            new("info", "Show information about this host and its role in the cluster", CommandTopic.Host)
            {
                Build = InfoCommand.Build,
            },
            new("version", "Show the client and daemon versions", CommandTopic.Host) { Build = VersionCommand.Build },
            new("completion", "Print a shell completion script", CommandTopic.Host) { Build = CompletionCommand.Build },
            new("manual", "Print the man page") { Build = BuildManual, Hidden = true },
            new(CompletionScripts.Hook, "Print completion candidates") { Build = CompletionHook.Build,
                Hidden = true },
        ],
    };

    private static CommandEntry SecretOrConfigGroup(ArgumentKind kind) =>
        new(kind.Name, $"Manage {kind.Name}s", CommandTopic.Resource)
    {
        Children =
        [
            new("create", $"Create a {kind.Name}") { Build = () => SecretOrConfigCreate.Build(kind) },
            new("ls", $"List the {kind.Name}s")
            {
                Aliases = ["list"], Build = () => SecretOrConfigListCommand.Build(kind),
            },
            new("inspect", $"Show the details of {kind.Name}s") { Build = () => SecretOrConfigInspect.Build(kind) },
            new("update", $"Replace the data of a {kind.Name}") { Build = () => SecretOrConfigUpdate.Build(kind) },
            new("history", $"Show the versions of a {kind.Name}") { Build = () => SecretOrConfigHistory.Build(kind) },
            new("rollback", $"Restore an earlier version of a {kind.Name}")
            {
                Build = () => SecretOrConfigUpdate.BuildRollback(kind),
            },
            new("rm", $"Remove {kind.Name}s") { Aliases = ["remove"], Build = () => SecretOrConfigRemove.Build(kind) },
        ],
    };

    private static CliCommand BuildManual() => new("manual", "Print the man page.", (cli, _) =>
    {
        ManualPage.Write(cli.Out, VersionCommand.ClientVersion, Root, cli.Context.HostCommands);
        return Task.FromResult(ExitCode.Ok);
    })
    {
        Examples = ["swarmnet manual | man -l -"],
    };

    /// <summary>Available both at the top level (<c>init</c>) and, as in docker, under <c>swarm</c>.</summary>
    private static CommandEntry[] SwarmEntries =>
    [
        new("init", "Create a cluster on this host", CommandTopic.Cluster) { Build = ClusterInit.Build },
        new("join", "Join this host to a cluster", CommandTopic.Cluster) { Build = ClusterJoinCommand.Build },
        new("update", "Update the cluster settings", CommandTopic.Cluster) { Build = ClusterUpdate.Build },
        new("leave", "Remove this host from its cluster", CommandTopic.Cluster) { Build = ClusterLeave.Build },
        new("join-token", "Show or rotate the join tokens", CommandTopic.Cluster) { Build = JoinTokenCommand.Build },
        new("ca", "Show or rotate the cluster's root CA", CommandTopic.Cluster) { Build = ClusterCertificate.Build },
        new("unlock", "Unlock this manager after a restart", CommandTopic.Cluster) { Build = ClusterUnlock.Build },
        new("unlock-key", "Show or rotate the unlock key", CommandTopic.Cluster) { Build = UnlockKeyCommand.Build },
    ];
}
