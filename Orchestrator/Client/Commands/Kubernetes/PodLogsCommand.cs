using System.CommandLine;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Logs;
using Orchestrator.Client.Syntax;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Kubernetes;

internal static class PodLogsCommand
{
    public static CliCommand Build() => new(
        "logs", "Show the logs of a pod, or of all pods of a workload or service.", RunAsync)
    {
        Examples = ["swarmnet logs web.2", "swarmnet logs -n shop --follow --tail 100 deployment/web"],
        Usage = ArgumentSyntax.Exactly(1, "POD|KIND/NAME|SERVICE"),
        Completes = ServiceClient.Kind,
        Flags = [.. LogView.Flags().Select(AsKubectl)],
    };

    private static Option AsKubectl(Option flag)
    {
        flag.Aliases.Remove("-n"); // in kubectl, -n selects the namespace
        if (flag is Option<bool> { Name: "--raw" } raw)
        {
            raw.DefaultValueFactory = _ => true;
            raw.Description = "Print the lines without a prefix (default true)";
        }
        return flag;
    }

    private static async Task<int> RunAsync(Invocation cli, CancellationToken ct)
    {
        var lines = LogView.Selection(cli);
        var isQualified = cli.Arguments[0].Contains('/', StringComparison.Ordinal);
        var name = isQualified ? KubeName.Parse(cli.Arguments)[0] : new KubeName(KubeKind.Pod, cli.Arguments[0]);
        // A workload may have another name than its service.
        var filters = name.Kind == KubeKind.Pod ? FilterSyntax.ToJson([new("name", name.Name)]) : null;
        var services = await cli.Api.ListServicesAsync(filters, withStatus: false, ct);
        var workload = name.Kind != KubeKind.Pod ? KubeWorkload.Find(services, name).Service
            : services.FirstOrDefault(service => service.Spec.Name == name.Name);
        if (workload is not null)
            return await LogView.ShowAsync(cli, new LogTarget(LogScope.Service, workload.Id), lines, [workload], ct);
        var pod = KubeListing.Find(await KubeListing.ReadAsync(cli, [KubeKind.Pod], ct), name)
            ?? throw name.NotFound("List the pods: swarmnet get pods");
        var task = await cli.Api.GetTaskAsync(pod.Id, ct);
        var owner = await cli.Api.GetServiceAsync(task.ServiceId!, ct);
        // In a crash loop, the pod is a replacement that has not started. The output is that of its predecessors.
        if (task is { DesiredState: "ready", Labels: { } labels } && labels.ContainsKey(LabelNames.RestartReplaces))
            return await LogView.ShowAsync(cli, new LogTarget(LogScope.Service, owner.Id),
                lines with { Task = TextFormat.Slot(task) ?? task.NodeId }, [owner], ct);
        return await LogView.ShowAsync(cli, new LogTarget(LogScope.Task, pod.Id), lines, [owner], ct);
    }
}
