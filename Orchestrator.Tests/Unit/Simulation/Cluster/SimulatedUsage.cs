namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>The demand on a service. Its running containers share the CPU and the traffic equally.</summary>
/// <param name="Cpu">cores, in total</param>
/// <param name="Memory">bytes, for each task</param>
/// <param name="Network">bytes per second in each direction, in total</param>
/// <param name="Requests">per second, in total; all hosts receive an equal part, also if no task runs</param>
internal sealed record SimulatedLoad(double Cpu = 0, double Memory = 0, double Network = 0, double Requests = 0);

/// <summary>
/// What tasks and hosts use. Nothing is reported until a scenario sets a load, so other seeds see no further events.
/// </summary>
internal sealed class SimulatedUsage(SimulatedCluster cluster)
{
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, SimulatedLoad> _loads = new(StringComparer.Ordinal);

    /// <summary>By service name, for services without a <see cref="Set"/> load. Set it before the cluster begins.</summary>
    public Func<string, SimulatedLoad>? Default { get; set; }

    /// <summary>Of the processes on a host that are not tasks.</summary>
    public Dictionary<NodeId, UsageRates> Others { get; } = [];

    /// <summary>Replaces the even share of the requests by what a host's proxy has counted since the last call.</summary>
    public Func<Host, ImmutableArray<RequestSample>>? Proxied { get; set; }

    public bool IsEnabled => Default is not null || _loads.Count > 0;

    /// <summary>Call it before the cluster begins, and again at any time.</summary>
    public void Set(string serviceName, SimulatedLoad load) => _loads[serviceName] = load;

    public UsageReport ReportOf(Host host)
    {
        var running = cluster.Hosts.SelectMany(other => other.Runtime.Running).ToLookup(one => one.Assignment.ServiceId);
        ImmutableArray<TaskSample> tasks =
        [
            .. from container in host.Runtime.Running
               let load = LoadOf(container.Assignment.ServiceName)
               let count = running[container.Assignment.ServiceId].Count()
               select new TaskSample
               {
                   TaskId = container.TaskId, ServiceId = container.Assignment.ServiceId, Window = Period,
                   Rates = new(load.Cpu / count, load.Memory, load.Network / count, load.Network / count),
               },
        ];
        UsageRates[] all = [Others.GetValueOrDefault(host.Id, UsageRates.Zero), .. tasks.Select(task => task.Rates)];
        return new UsageReport
        {
            Host = new(
                all.Sum(one => one.Cpu), Math.Min(Host.Memory, all.Sum(one => one.Memory)), all.Sum(one => one.NetworkIn),
                all.Sum(one => one.NetworkOut)),
            Tasks = tasks,
            Requests = Proxied?.Invoke(host) ??
            [
                .. cluster.Rules.State.Services.Values
                    .Select(service => new RequestSample
                    {
                        ServiceId = service.Id, PerSecond = LoadOf(service.Spec.Name).Requests / cluster.Hosts.Length,
                    })
                    .Where(sample => sample.PerSecond > 0),
            ],
        };
    }

    private SimulatedLoad LoadOf(string service) => _loads.GetValueOrDefault(service) ?? Default?.Invoke(service) ?? new();
}
