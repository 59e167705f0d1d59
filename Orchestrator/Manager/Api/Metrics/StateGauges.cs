using System.Diagnostics.Metrics;
using Orchestrator.Manager.Problems;
using Orchestrator.Manager.Upgrades;
using static Orchestrator.Core.Primitives.Instruments;

namespace Orchestrator.Manager.Api.Metrics;

/// <summary>Gauges of the cluster state, read from this manager's current snapshot. A worker reports none.</summary>
internal static class StateGauges
{
    private static readonly Measurement<long>[] None = [];

    public static void AddTo(Meter meter, ApiContext context)
    {
        var services = new ServiceCounts();
        // The names match Docker's, including the _total suffix although these are gauges.
        Add("swarm_manager_nodes", "The number of nodes", Nodes);
        Add("swarm_manager_tasks_total", "The number of tasks in the cluster object store",
            state => Tasks(state, services.Of(state)));
        Count("swarm_manager_services_total", "The number of services in the cluster object store",
            state => state.Services.Count);
        Count("swarm_manager_networks_total", "The number of networks in the cluster object store",
            state => state.Networks.Count);
        Count("swarm_manager_secrets_total", "The number of secrets in the cluster object store",
            state => state.Secrets.Count);
        Count("swarm_manager_configs_total", "The number of configs in the cluster object store",
            state => state.Configs.Count);

        Add("swarmnet_node_ready", "Whether the managers receive the node's heartbeats", NodesByName);
        Add("swarmnet_service_tasks", "Tasks of the service by state, including finished tasks in the history",
            state => services.Of(state).SelectMany(TasksByState));
        Add("swarmnet_service_wanted_tasks", "Desired number of tasks of the service; not reported for jobs",
            state => OfEach(services.Of(state), service => service.Desired));
        Add("swarmnet_service_running_tasks", "Running tasks of the service that are meant to keep running",
            state => OfEach(services.Of(state), service => service.Running));
        Add("swarmnet_service_failures", "Highest number of consecutive failures among the service's tasks",
            state => OfEach(services.Of(state), service => service.Failures));
        Add("swarmnet_service_update", "1 for the state of the service's last update", Updates);
        Count("swarmnet_unplaced_tasks",
            "Tasks waiting to be assigned to a node", state => state.UnscheduledTasks.Count());
        Count("swarmnet_raft_applied_index",
            "Index of the last Raft log entry applied on this manager", state => (long)state.Index);
        meter.CreateObservableGauge("swarmnet_problem", () => context.Manager is { } manager ? Problems(manager) : None,
            null, "1 for each open problem of the cluster");
        meter.CreateObservableGauge("swarmnet_managers_spare",
            () => context.Manager is { } manager ? [new Measurement<long>(manager.Group.Status.FaultTolerance)] : None,
            null, "Managers that can fail without loss of quorum; negative if quorum is lost");

        void Count(string name, string help, Func<StateSnapshot, long> count) =>
            Add(name, help, state => [new(count(state))]);

        void Add(string name, string help, Func<StateSnapshot, IEnumerable<Measurement<long>>> read) =>
            meter.AddStateGauge(context, name, help, read);
    }

    public static void AddStateGauge(
        this Meter meter, ApiContext context, string name, string help,
        Func<StateSnapshot, IEnumerable<Measurement<long>>> read) => meter.CreateObservableGauge(
            name, () => context.Manager is { } manager ? read(manager.Store.Current) : None, null, help);

    /// <summary>Reads the problems that the leader has stored, because an evaluation reads every task.</summary>
    private static IEnumerable<Measurement<long>> Problems(ManagerContext manager)
    {
        var (state, group) = (manager.Store.Current, manager.Group.Status);
        var canStore = group.FaultTolerance >= 0 && MigrationBarrier.IsOpen(state);
        var problems = canStore
            ? state.All(StoredKinds.Problems).Values.Select(open => (open.Id, open.IsCritical))
            : ClusterProblems.Of(state, group, manager.Time.GetUtcNow()).Select(found => (found.Id, found.IsCritical));
        return
            from problem in problems
            let id = problem.Id.Split('/', 2)
            select new Measurement<long>(
                1, Label("kind", id[0]), Label("subject", id[1]),
                Label("severity", Problem.SeverityOf(problem.IsCritical)));
    }

    /// <summary>Reports every state, including zero counts, as Docker does.</summary>
    private static IEnumerable<Measurement<long>> Nodes(StateSnapshot state)
    {
        var counts = state.Nodes.Values.CountBy(node => node.Status.State).ToDictionary();
        return Enum.GetValues<NodeState>().Select(value =>
            new Measurement<long>(counts.GetValueOrDefault(value), Label("state", value.Name())));
    }

    private static IEnumerable<Measurement<long>> Tasks(StateSnapshot state, ServiceCount[] services)
    {
        var counts = services.SelectMany(service => service.ByState)
            .AggregateBy(count => count.Key, 0, (sum, count) => sum + count.Value).ToDictionary();
        // Only the tasks of removed services make it necessary to read all tasks again.
        if (counts.Values.Sum() != state.Tasks.Count)
            counts = state.Tasks.Values.CountBy(task => task.Status.State).ToDictionary();
        return Enum.GetValues<TaskState>().Select(value =>
            new Measurement<long>(counts.GetValueOrDefault(value), Label("state", value.Name())));
    }

    private static IEnumerable<Measurement<long>> NodesByName(StateSnapshot state) => state.Nodes.Values.Select(node =>
        new Measurement<long>(
            node.Status.State == NodeState.Ready ? 1 : 0,
            Label("node_id", node.Id.Value), Label("node", node.Description.Hostname),
            Label("role", node.Spec.Role.Name())));

    private static IEnumerable<Measurement<long>> TasksByState(ServiceCount service) => service.ByState.Select(count =>
        new Measurement<long>(count.Value, [.. LabelsOf(service.Spec), Label("state", count.Key.Name())]));

    private static IEnumerable<Measurement<long>> OfEach(ServiceCount[] services, Func<ServiceCount, long?> read) =>
        from service in services
        let count = read(service)
        where count is not null
        select new Measurement<long>(count.Value, LabelsOf(service.Spec));

    private static IEnumerable<Measurement<long>> Updates(StateSnapshot state) =>
        from service in state.Services.Values
        let update = service.UpdateStatus
        where update is not null
        select new Measurement<long>(
            1, [.. LabelsOf(service.Spec), Label("state", update.State.Name())]);

    private static KeyValuePair<string, object?>[] LabelsOf(ServiceSpec spec) => LabelsOf(spec.Namespace, spec.Name);

    /// <summary>The series of the default namespace have no <c>namespace</c> label.</summary>
    public static KeyValuePair<string, object?>[] LabelsOf(string ns, string service) =>
        ns.Length == 0 ? [Label("service", service)] : [Label("namespace", ns), Label("service", service)];
}
