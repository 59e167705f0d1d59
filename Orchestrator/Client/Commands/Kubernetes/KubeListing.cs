using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Scheduling;
using Orchestrator.Client.Commands.ServiceNames;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Tasks;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>Lists a namespace like <c>kubectl get</c>, in a fixed number of requests plus one per autoscaler.</summary>
internal static class KubeListing
{
    private static readonly KeyValuePair<string, string>[] ActiveFilters =
        [new("desired-state", "ready"), new("desired-state", "running"), new("desired-state", "complete")];

    /// <returns>ordered by name</returns>
    public static async Task<IReadOnlyList<KubeRow>> ReadAsync(
        Invocation cli, IReadOnlyList<KubeKind> kinds, CancellationToken ct)
    {
        var services = await cli.Api.ListServicesAsync(null, withStatus: true, ct);
        var workloads = services.Select(service => new KubeWorkload(service)).ToList();
        var listed = workloads.FindAll(item => item.Name.Kind != KubeKind.Pod && kinds.Contains(item.Name.Kind));
        var listsPods = kinds.Contains(KubeKind.Pod) && workloads.Count > 0;
        IReadOnlyList<TaskDto> allTasks =
            listsPods || listed.Count > 0 ? await cli.Api.ListTasksAsync(listsPods ? [] : ActiveFilters, ct) : [];
        var tasks = allTasks.ToLookup(task => task.ServiceId);
        var rows = new List<KubeRow>();
        if (listed.Count > 0)
        {
            var upToDate = (await cli.Api.ListTasksAsync([new("_up-to-date", "true"), .. ActiveFilters], ct))
                .Select(task => task.Id).ToHashSet(StringComparer.Ordinal);
            upToDate.ExceptWith((await PodDeletion.PendingAsync(cli, listed, ct)).Select(task => task.Id));
            rows.AddRange(listed.Select(item => WorkloadRows.Of(item, tasks[item.Service.Id], upToDate, cli.Now)));
        }
        if (listsPods)
        {
            var hosts = (await cli.Api.ListNodesAsync(null, ct))
                .ToDictionary(node => node.Id, node => node.Description.Hostname ?? node.Id, StringComparer.Ordinal);
            rows.AddRange(workloads.SelectMany(item => PodRows.Of(item, tasks[item.Service.Id], hosts)));
        }
        if (kinds.Contains(KubeKind.Autoscaler))
            foreach (var item in workloads.Where(item => AutoscaledService.PolicyOf(item.Service.Spec) is not null))
                if ((await cli.Api.ExplainServiceAsync(item.Service.Id, ct)).Autoscaling is { } scaling)
                    rows.Add(AutoscalerRows.Of(item, scaling));
        if (kinds.Contains(KubeKind.Service))
            rows.AddRange(KubeServiceRows.Of(await cli.Api.ListVisibleServiceNamesAsync(null, ct), services));
        return [.. rows.OrderBy(row => row.Name.Name, NaturalOrder.Instance)];
    }

    public static KubeRow? Find(IReadOnlyList<KubeRow> rows, KubeName name) =>
        KubeWorkload.Find(rows.Where(row => row.Name.Kind == name.Kind), name, row => row.Name.Name, row => row.Alias)
        ?? rows.FirstOrDefault(row => row.Name.Kind == name.Kind && row.TaskName == name.Name);
}
