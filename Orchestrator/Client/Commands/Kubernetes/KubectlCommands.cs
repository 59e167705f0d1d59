namespace Orchestrator.Client.Commands.Kubernetes;

internal static class KubectlCommands
{
    public static CommandEntry[] Entries =>
    [
        new("apply", "Create or update objects from Kubernetes manifests", CommandTopic.Workload)
        {
            Build = ApplyCommand.Build,
        },
        new("get", "List deployments, pods and services as kubectl does", CommandTopic.Workload)
        {
            Build = GetCommand.Build,
        },
        new("delete", "Delete Kubernetes objects", CommandTopic.Workload) { Build = DeleteCommand.Build },
        new("logs", "Show the logs of a pod or a workload", CommandTopic.Workload) { Build = PodLogsCommand.Build },
        new("rollout", "Manage the updates of a workload as kubectl does", CommandTopic.Workload)
        {
            Children =
            [
                new("status", "Wait until an update has finished") { Build = RolloutCommands.BuildStatus },
                new("undo", "Restore an earlier pod template") { Build = RolloutCommands.BuildUndo },
                new("restart", "Replace all pods through a rolling update") { Build = RolloutCommands.BuildRestart },
                new("history", "List the revisions of a workload") { Build = RolloutCommands.BuildHistory },
            ],
        },
    ];
}
