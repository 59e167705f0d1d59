using System.Text.Json;
using Orchestrator.Control;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Core.Scheduling;
using Orchestrator.Tests.Unit.Simulation;

namespace Orchestrator.Tests.Unit.Scheduling;

/// <summary>Random nodes and services, with a naive implementation of the scheduler's filters as the oracle.</summary>
internal sealed class GeneratedCluster
{
    private const string Affinities = "swarmnet.affinities";
    private static readonly string[] Zones = ["x", "y", "z"];
    private readonly Random _random;
    private readonly HashSet<string> _seen = [];
    private readonly bool _withUsage;
    private int _names;

    /// <param name="withUsage">Gives most services the usage strategy.</param>
    public GeneratedCluster(int seed, bool withUsage = false)
    {
        _withUsage = withUsage;
        _random = new Random(seed);
        Plane = new ControlPlane(seed);
        for (var node = _random.Next(1, 9); node > 0; node--)
            AddNode();
        for (var service = _random.Next(1, 7); service > 0; service--)
            AddService();
        Reconcile();
    }

    /// <summary>Yields increasingly full states: each round adds a service.</summary>
    public IEnumerable<StateSnapshot> Crowded()
    {
        for (var round = 0; round < 5; round++)
        {
            Plane.Converge();
            AddService();
            Reconcile();
            yield return Plane.State;
            Plane.Advance(TimeSpan.FromSeconds(1));
        }
    }

    public ControlPlane Plane { get; }

    /// <summary>Allows the random strategy, whose result depends on how many tasks are scheduled together.</summary>
    public bool UsesRandom { get; init; } = true;

    /// <summary>Gives services random priorities, and lets some preempt others.</summary>
    public bool HasPriorities { get; init; }

    /// <summary>Some tasks publish ports or join networks, including a small one and an encrypted one.</summary>
    public bool HasNetworks { get; init; }

    public DateTimeOffset Now => Plane.Now;

    /// <summary>True if the latest round placed the task. Older placements may no longer pass the filters.</summary>
    public bool IsNew(ServiceTask task) => !_seen.Contains(task.Key);

    /// <summary>Yields states after scheduling has settled.</summary>
    public IEnumerable<StateSnapshot> Live()
    {
        for (var round = 0; round < 4; round++)
        {
            Plane.Settle();
            yield return Plane.State;
            _seen.UnionWith(Plane.State.Tasks.Values.Where(task => task.NodeId is not null).Select(task => task.Key));
            Disturb();
        }
    }

    /// <summary>Yields states before scheduling, with pending tasks.</summary>
    public IEnumerable<StateSnapshot> Decisions()
    {
        for (var round = 0; round < 6; round++)
        {
            Reconcile();
            yield return Plane.State;
            Plane.Settle();
            Disturb();
        }
    }

    /// <summary>Adds a service and deletes all other pending tasks.</summary>
    public ServiceId AddServiceAlone()
    {
        Plane.Settle();
        foreach (var waiting in Plane.State.UnscheduledTasks.ToArray())
            Plane.Apply(Change.Delete(waiting));
        var id = AddService();
        Plane.Apply([.. ServiceReconciler.Decide(new ReconcileContext(Plane.State, Plane.Now, Plane.Ids), id).Changes]);
        return id;
    }

    /// <summary>Schedules the pending tasks one at a time and returns their nodes.</summary>
    public List<string> PlaceOneByOne()
    {
        var nodes = new List<string>();
        while (new Scheduler().Decide(Plane.State, Now, 1).Placed is [var (task, node, grant), ..])
        {
            nodes.Add(node.Id.Value);
            Plane.Apply(Change.Update(task with
            {
                NodeId = node.Id, Allocation = grant, Status = task.Status with { State = TaskState.Assigned },
            }));
        }
        return nodes;
    }

    public string Describe(ServiceId id) => $"{Plane.State.Service(id)!.Spec.Labels.GetValueOrDefault(Affinities)} "
        + $"{Plane.State.Service(id)!.Spec.Template.Placement}";

    /// <summary>All filters except free resources and the node state, which can change under a running task.</summary>
    public static bool MayRun(StateSnapshot state, ServiceTask task, Node node) => MayRun(state, task, node, _ => false);

    private static bool MayRun(StateSnapshot state, ServiceTask task, Node node, Func<ServiceTask, bool> isGone)
    {
        var spec = state.SpecOf(task);
        var placement = spec.Template.Placement ?? new Placement();
        var ours = TasksOn(state, node, other => other.ServiceId == task.ServiceId && other.Id != task.Id);
        return placement.Constraints.All(text => Constraint.TryParse(text, out var parsed, out _) && (parsed.IsSoft || parsed.Matches(node)))
            && (placement.MaxReplicasPerNode == 0 || (ulong)ours < placement.MaxReplicasPerNode)
            && TasksOn(state, node, other => other.Id != task.Id && !isGone(other)) < int.Parse(node.Spec.Labels.GetValueOrDefault("swarmnet.slots", "1000"))
            && AffinitiesOf(spec).All(affinity => IsMet(state, task, node, affinity))
            && (!spec.Labels.TryGetValue(ServiceOptions.NetworkFrom.Label, out var shared)
                || TasksOn(state, node, other => state.SpecOf(other).Name == shared && IsWanted(other) && !isGone(other)
                    && HasRoomFor(state, task, other)) > 0);
    }

    public static bool Fits(StateSnapshot state, ServiceTask task, Node node) => Fits(state, task, node, _ => false);

    /// <param name="isGone">Selects tasks of other services to treat as removed.</param>
    public static bool Fits(StateSnapshot state, ServiceTask task, Node node, Func<ServiceTask, bool> isGone)
    {
        var spec = state.SpecOf(task);
        var wanted = spec.Template.Resources?.Reservations ?? new NodeResources();
        var used = state.TasksOn(node.Id).Values.Where(other => other.Status.State.HoldsResources() && !isGone(other))
            .Aggregate(NodeAllocation.None, (sum, other) => sum.With(state.SpecOf(other), other.Allocation, +1));
        var has = node.Description.Resources;
        return node.Status.State == NodeState.Ready && node.Spec.Availability == Availability.Active
            && MayJoin(state, spec, node)
            && (wanted.NanoCpus == 0 || used.NanoCpus + wanted.NanoCpus <= has.NanoCpus)
            && (wanted.MemoryBytes == 0 || used.MemoryBytes + wanted.MemoryBytes <= has.MemoryBytes)
            && (spec.Endpoint?.Ports ?? []).Where(port => port is { Mode: PublishMode.Host, Published: > 0 }).All(port => Enumerable.Range((int)port.Published, port.PublishedEnd == 0 ? 1 : 2)
                .Any(number => !used.Ports.ContainsKey(new HostPort(PortProtocol.Tcp, (uint)number))
                    && state.Services.Values.All(other => other.IngressPorts.All(taken => taken.Published != number))))
            && MayRun(state, task, node, isGone);
    }

    /// <summary>The node supports the task's networks, an address is free, and required encryption works.</summary>
    private static bool MayJoin(StateSnapshot state, ServiceSpec spec, Node node)
    {
        var networks = spec.Template.Networks.Select(joined => state.Network(new NetworkId(joined.Network))).OfType<SwarmNetwork>()
            .Concat(spec.Endpoint?.Ports.Any(port => port.Mode == PublishMode.Ingress) == true ? [state.NetworkNamed("ingress")!] : []).ToArray();
        return (spec.Template.Networks.IsEmpty || node.Description.Networking is not null)
            && (networks.Length == 0 || node is { Number: > 0, Description.Networking.Error: "" })
            && networks.All(network => network.Spec.Name != "small" || NetworkLedger.Addresses(state).Count(address => address.StartsWith("10.7.", StringComparison.Ordinal)) < 5)
            && networks.All(network => network.Spec.Name != "secret" || state.Nodes.Values.All(other =>
                other.Status.State == NodeState.Down || other.Description.Networking?.PublicKey.Length > 0));
    }

    private static bool IsMet(StateSnapshot state, ServiceTask task, Node node, string affinity) => affinity switch
    {
        "service!=self" => TasksOn(state, node, other => other.ServiceId == task.ServiceId && other.Id != task.Id) == 0,
        "service!=self @ node.labels.zone" => state.Nodes.Values
            .Where(other => other.Spec.Labels["zone"] == node.Spec.Labels["zone"])
            .Sum(near => TasksOn(state, near, other => other.ServiceId == task.ServiceId && other.Id != task.Id)) == 0,
        _ => true, // A soft affinity.
    };

    private static int TasksOn(StateSnapshot state, Node node, Func<ServiceTask, bool> which) =>
        state.TasksOn(node.Id).Values.Count(task => task.Status.State.HoldsResources() && which(task));

    /// <summary>The shared task has less than its even share of dependents, or its service is fully placed.</summary>
    private static bool HasRoomFor(StateSnapshot state, ServiceTask task, ServiceTask shared)
    {
        if (!state.Tasks.Values.Any(other => other.ServiceId == shared.ServiceId && state.IsUnscheduled(other)))
            return true;
        var (dependents, others) = (state.Service(task.ServiceId)!.Spec.Mode.Replicas, state.Service(shared.ServiceId)!.Spec.Mode.Replicas);
        var limit = Math.Max(1, (dependents + Math.Max(others, 1) - 1) / Math.Max(others, 1));
        return (ulong)state.Tasks.Values.Count(other => other.ServiceId == task.ServiceId && other.Revision == task.Revision && other.Id != task.Id
            && IsWanted(other) && other.Eviction is null && other.Status.State.HoldsResources()
            && other.Allocation?.Shared.Any(each => each.TaskId == shared.Id) == true) < limit;
    }

    private static bool IsWanted(ServiceTask task) => task.Desired <= TaskState.Running && task.Eviction is null or { IsGraceful: true };

    private static string[] AffinitiesOf(ServiceSpec spec) =>
        spec.Labels.TryGetValue(Affinities, out var text) ? JsonSerializer.Deserialize<string[]>(text)! : [];

    private void AddNode() => Plane.AddNode($"node{_names++:00}", node => node with
    {
        Spec = node.Spec with { Labels = NodeLabels(), Availability = (Availability)Math.Max(0, _random.Next(-4, 3)) },
        Description = node.Description with
        {
            Resources = new NodeResources { NanoCpus = _random.Next(1, 5) * ControlPlane.Core, MemoryBytes = _random.Next(1, 9) * 512 * ControlPlane.MiB },
        },
    });

    private ImmutableSortedDictionary<string, string> NodeLabels()
    {
        var labels = StringMap.Empty.Add("zone", Zones[_random.Next(3)]).Add("disk", _random.Next(2) == 0 ? "ssd" : "hdd");
        return _random.Next(4) == 0 ? labels.Add("swarmnet.slots", $"{_random.Next(5)}") : labels;
    }

    private ServiceId AddService()
    {
        var name = $"service{_names++:00}";
        return Plane.AddService(name, _random.Next(1, 9), spec => OnNetworks(spec with
        {
            Labels = ServiceLabels(),
            Template = spec.Template with { Placement = NewPlacement(), Resources = NewResources() },
            Endpoint = _random.Next(5) > 0 ? null : new EndpointSpec
            {
                Ports = [NewPort()],
            },
        }));
    }

    private ServiceSpec OnNetworks(ServiceSpec spec)
    {
        if (!HasNetworks || spec.Labels.ContainsKey(ServiceOptions.NetworkFrom.Label))
            return spec;
        var ports = spec.Endpoint?.Ports ?? [];
        ServiceSpec Joining(string network) => spec with
        {
            Template = spec.Template with { Networks = [new() { Network = network }] },
            Endpoint = new EndpointSpec { Mode = EndpointMode.DnsRoundRobin, Ports = ports.Add(new PortConfig { Target = 1, Mode = PublishMode.Host }) },
        };
        return _random.Next(7) switch
        {
            0 => Joining("net-small"),
            1 => Joining("net-secret"),
            2 => Joining(NodeNetworks.None),
            3 => spec with { Endpoint = new EndpointSpec { Ports = ports.Add(new PortConfig { Target = 2 }) } },
            _ => spec,
        };
    }

    /// <summary>Randomly changes the networking support of nodes, and may delete a service to free resources.</summary>
    private void DisturbNetworks()
    {
        if (Plane.State.Cluster is null)
        {
            Plane.AddCluster();
            Plane.AddNetwork("small", spec => spec with { Pools = [new AddressPool { Subnet = "10.7.0.0/29" }] });
            Plane.AddNetwork("secret", spec => spec with { Options = StringMap.Empty.Add("encrypted", "") });
        }
        foreach (var node in Plane.State.Nodes.Keys.ToArray())
            if (_random.Next(3) == 0)
                Plane.ChangeNode(node, old => old with
                {
                    Number = old.Number > 0 ? old.Number : NodeNumbers.Free(Plane.State),
                    Description = old.Description with
                    {
                        Networking = new NodeNetworking?[]
                        {
                            null, new() { Error = "no nft" }, new(), new() { PublicKey = "a" }, new() { PublicKey = "b" }, new() { PublicKey = "c" },
                        }[_random.Next(6)],
                    },
                });
        if (_random.Next(3) == 0 && Plane.State.Services.Count > 1)
            Plane.Apply(Change.Delete(Plane.State.Services.Values.ElementAt(_random.Next(Plane.State.Services.Count))));
    }

    private ImmutableSortedDictionary<string, string> ServiceLabels()
    {
        string[] affinities =
        [
            "service!=self", "service!=self @ node.labels.zone", "service==~self", "service!=~self @ node.labels.zone",
            "service==~self @ node.labels.zone", "service==~/service0[0-5]/", "service!=~/service0[0-5]/ @ node.labels.zone",
        ];
        var labels = StringMap.Empty.Add("swarmnet.strategy", new[] { "spread", "spread", "binpack", "random" }[_random.Next(UsesRandom ? 4 : 3)]);
        if (_withUsage && _random.Next(3) > 0)
            labels = labels.SetItem("swarmnet.strategy", "usage");
        if (_random.Next(5) == 0)
            labels = labels.Add(ServiceOptions.NetworkFrom.Label, $"service{_random.Next(_names + 2):00}");
        if (HasPriorities)
            labels = labels.Add("swarmnet.priority", $"{_random.Next(-2, 3)}").Add("swarmnet.preempt", _random.Next(2) == 0 ? "true" : "false");
        return _random.Next(3) > 0 ? labels : labels.Add(Affinities, JsonSerializer.Serialize(new[] { affinities[_random.Next(affinities.Length)] }));
    }

    private PortConfig NewPort()
    {
        var port = new PortConfig { Target = 80, Published = (uint)_random.Next(8080, 8082), Mode = PublishMode.Host };
        return _random.Next(2) == 0 ? port : port with { PublishedEnd = port.Published + 1 };
    }

    private Placement? NewPlacement() => _random.Next(3) == 0 ? null : new Placement
    {
        Constraints = new ImmutableArray<string>[] { [], [], ["node.labels.disk==ssd"], ["node.labels.zone!=x"], ["node.labels.zone==~x"] }[_random.Next(5)],
        Spread = _random.Next(3) == 0 ? ["node.labels.zone"] : [],
        MaxReplicasPerNode = (ulong)Math.Max(0, _random.Next(-6, 3)),
    };

    private ResourceRequirements? NewResources() => _random.Next(2) == 0 ? null : new ResourceRequirements
    {
        Reservations = new NodeResources { NanoCpus = _random.Next(3) * ControlPlane.Core / 2, MemoryBytes = _random.Next(5) * 256 * ControlPlane.MiB },
    };

    public void Disturb()
    {
        if (HasNetworks)
            DisturbNetworks();
        var nodes = Plane.State.Nodes.Keys.ToArray();
        switch (_random.Next(6))
        {
            case 0: AddNode(); break;
            case 1: Plane.SetNodeState(nodes[_random.Next(nodes.Length)], (NodeState)_random.Next(4)); break;
            case 2:
                Plane.ChangeNode(nodes[_random.Next(nodes.Length)], node => node with { Spec = node.Spec with { Labels = NodeLabels() } });
                break;
            case 3: Plane.RunAgents(0.5); break;
            case 4: Plane.Scale(new ServiceId(Plane.State.Services.Keys.ElementAt(_random.Next(Plane.State.Services.Count))), _random.Next(9)); break;
            default: Fail(); break;
        }
        AddService();
        Plane.Advance(TimeSpan.FromSeconds(_random.Next(100)));
    }

    private void Fail()
    {
        foreach (var task in Plane.State.Tasks.Values.Where(task => task.Status.State.HoldsResources() && _random.Next(3) == 0).ToArray())
            Plane.Report(task, TaskState.Failed, "exit 1");
    }

    public void Reconcile()
    {
        foreach (var key in Plane.State.ServicesWithHistory.ToArray())
        {
            var context = new ReconcileContext(Plane.State, Plane.Now, Plane.Ids);
            var changes = ServiceReconciler.Decide(context, new ServiceId(key)).Changes;
            if (!changes.IsEmpty)
                Plane.Apply([.. changes]);
        }
    }
}
