using Orchestrator.Control;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Rebalancing;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Simulation;

/// <summary>A small cluster under random events: checks safety throughout, and convergence after they stop.</summary>
public sealed class ControlPlaneSimulationTests
{
    /// <summary>The number of seeds with a long run and their own test. Others get short runs, in batches.</summary>
    private const int Long = 40;

    private const int Hundred = 100;
    private const string Full = "addresses of network small";

    private static readonly int SeedsPerHundred = TestScale.Choose(sample: 2, all: 20, longRun: Hundred);

    [Test]
    public void Random_events_never_overcommit_a_node_and_the_cluster_converges([Seeds(Long)] int seed)
    {
        var plane = new ControlPlane(seed);
        if (seed % 2 == 0)
            AddNetworks(plane);
        Simulate(plane, seed, steps: 120);
    }

    [Test]
    public void No_address_is_duplicated_or_leaked_in_short_runs([Range(1, 10)] int hundred)
    {
        for (var seed = hundred * Hundred; seed < (hundred * Hundred) + SeedsPerHundred; seed++)
        {
            var plane = new ControlPlane(seed);
            AddNetworks(plane);
            Simulate(plane, seed, steps: 20);
        }
    }

    /// <summary>Takes about ten minutes. Add a separate test for any failure that it finds.</summary>
    [Test, Category("Long")]
    public void Every_service_mode_converges_in_many_runs([Range(100, 299)] int hundred) =>
        Every_service_mode_converges_in_a_batch_of_runs(hundred);

    [Test]
    public void Every_service_mode_converges_in_a_batch_of_runs([Range(21, 23)] int hundred)
    {
        for (var seed = hundred * Hundred; seed < (hundred * Hundred) + SeedsPerHundred; seed++)
        {
            var plane = new ControlPlane(seed);
            if (seed % 2 == 0)
                AddNetworks(plane);
            Simulate(plane, seed, steps: 60);
        }
    }

    private static void Simulate(ControlPlane plane, int seed, int steps)
    {
        for (var i = 0; i < 4; i++)
            AddNode(plane, $"n{i}");
        for (var step = 0; step < steps; step++)
        {
            var before = plane.State;
            var isQuiet = Disturb(plane);
            plane.Advance(TimeSpan.FromSeconds(plane.Random.Next(20)));
            plane.Settle();
            AssertSafe(plane, seed);
            if (isQuiet)
                Assert.That(UnexplainedStops.Between(before, plane.State).Select(plane.State.NameOf), Is.Empty,
                    $"seed {seed}: they stop, and nobody knows why");
        }
        Heal(plane);
        AssertSafe(plane, seed);
        foreach (var service in plane.State.Services.Values)
            AssertConverged(plane, service, seed);
        AssertNothingIsLeft(plane, seed);
    }

    /// <returns>True if only the agents acted, without a user request or a fault.</returns>
    private static bool Disturb(ControlPlane plane)
    {
        var node = plane.State.Nodes.Keys.ElementAt(plane.Random.Next(plane.State.Nodes.Count));
        switch (plane.Random.Next(21))
        {
            case 15: plane.ChangeLeader(); break;
            case 16: ProposeStaleSchedule(plane); break;
            case 17 when HasNetworks(plane): AttachOrDetach(plane); break;
            case 18 when HasNetworks(plane): plane.ChangeNode(node, old => WithNetworking(old, plane.Random.Next(2) == 0 ? "nft is missing" : "")); break;
            case 19 when HasNetworks(plane): ChangeNetworks(plane); break;
            case 0: AddService(plane); break;
            case 1: RandomService(plane, id => plane.Scale(id, plane.Random.Next(12))); break;
            case 2: RandomService(plane, id => ChangeImage(plane, id)); break;
            case 3: RandomService(plane, id => plane.Apply(Change.Delete(plane.State.Service(id)!))); break;
            case 4: plane.SetNodeState(node, plane.Random.Next(3) == 0 ? NodeState.Down : NodeState.Ready); break;
            case 5: SetAvailability(plane, node, (Availability)plane.Random.Next(3)); break;
            case 6: FailSomeTask(plane); break;
            case 7: ReplaceNode(plane, node); break;
            case 8: RandomService(plane, id => Recreate(plane, id)); break;
            case 9: ProposeStaleDecision(plane); break;
            case 10: Rebalance(plane); break;
            case 11: plane.RunAgents(share: 0.3); return true;
            default: plane.RunAgents(); return true;
        }
        return false;
    }

    private static void Heal(ControlPlane plane)
    {
        foreach (var node in plane.State.Nodes.Keys.ToArray())
        {
            plane.SetNodeState(node, NodeState.Ready);
            if (HasNetworks(plane))
                plane.ChangeNode(node, old => WithNetworking(old, ""));
            SetAvailability(plane, node, Availability.Active);
        }
        for (var round = 0; round < 60; round++)
        {
            plane.Converge();
            plane.Advance(TimeSpan.FromSeconds(30));
        }
    }

    private static void AssertSafe(ControlPlane plane, int seed)
    {
        NetworkLedger.AssertHolds(plane.State, seed);
        foreach (var node in plane.State.Nodes.Values)
        {
            var usage = plane.State.AllocatedOn(node.Id);
            Assert.That(usage.MemoryBytes, Is.InRange(0, node.Description.Resources.MemoryBytes));
            Assert.That(usage.Tasks, Is.EqualTo(
                plane.State.TasksOn(node.Id).Values.Count(task => task.Status.State.HoldsResources())));
        }
        // A task on a lost node stays wanted until its replacement runs.
        foreach (var slot in plane.State.Tasks.Values.Where(task => MayRun(task) && !NodeEviction.IsNodeLost(plane.State, task))
            .GroupBy(task => (task.ServiceId, task.SlotKey)))
            Assert.That(slot.Count(), Is.LessThanOrEqualTo(
                plane.State.Service(slot.Key.ServiceId)?.Spec.Update?.Order == UpdateOrder.StartFirst ? 2 : 1),
                $"seed {seed}: {slot.Key}");
    }

    /// <summary>The task is active, desired to run, and not being evicted.</summary>
    private static bool MayRun(ServiceTask task) => task is { Desired: TaskState.Running or TaskState.Complete, Eviction: null }
        && !task.Status.State.IsTerminal();

    private static void AssertConverged(ControlPlane plane, Service service, int seed)
    {
        if (service.Spec.Mode.IsJob)
        {
            var last = service.Job!.Newest!;
            Assert.That(last.IsActive && !plane.Wanted(service.Id).Any(IsUnschedulable), Is.False, $"seed {seed}: job {last}");
            return;
        }
        var running = plane.Running(service.Id);
        var waiting = plane.Wanted(service.Id).Except(running).ToArray();
        // A task that waits for resources counts against the update's parallelism, so the rest of the update waits too.
        if (waiting.Length == 0 && service.UpdateStatus is not { IsPaused: true })
            Assert.That(running.Select(task => task.Revision), Is.All.EqualTo(service.TemplateRevision), $"seed {seed}");
        foreach (var error in waiting.Select(task => task.Status.Error))
            if (error.Contains(Full, StringComparison.Ordinal))
                Assert.That(NetworkLedger.Addresses(plane.State).Count(address => address.StartsWith("10.7.0.", StringComparison.Ordinal)),
                    Is.EqualTo(13), $"seed {seed}: the network is full");
            else
                Assert.That(error, Does.Contain("insufficient resources").Or.Contain("requires memory"), $"seed {seed}");
        Assert.That(running.Concat(waiting).Select(task => task.SlotKey).Distinct().Count(), Is.EqualTo(
            service.Spec.Mode.IsGlobal ? plane.State.Nodes.Count : (int)service.Spec.Mode.Replicas), $"seed {seed}");
    }

    private static bool IsUnschedulable(ServiceTask task) => task is { NodeId: null, Status.Error.Length: > 0 };

    /// <summary>After all services and containers are deleted, no network is in use.</summary>
    private static void AssertNothingIsLeft(ControlPlane plane, int seed)
    {
        plane.Apply([.. plane.State.Services.Values.Select(Change.Delete), .. plane.State.Containers.Values.Select(Change.Delete)]);
        plane.Converge();
        Assert.That(plane.State.IndexEntries.Keys.Where(claim => !claim.StartsWith("node/", StringComparison.Ordinal)), Is.Empty, $"seed {seed}");
    }

    private static bool HasNetworks(ControlPlane plane) => plane.State.Cluster is not null;

    private static void AddNetworks(ControlPlane plane)
    {
        plane.AddCluster();
        plane.AddNetwork("small", spec => spec with { Pools = [new AddressPool { Subnet = "10.7.0.0/28" }] });
    }

    private static void AddNode(ControlPlane plane, string name) => plane.AddNode(name, node => HasNetworks(plane)
        ? WithNetworking(node, "") with { Number = NodeNumbers.Free(plane.State) }
        : node);

    private static Node WithNetworking(Node node, string error) =>
        node with { Description = node.Description with { Networking = new NodeNetworking { Error = error } } };

    /// <summary>Proposes a scheduling decision late, when its allocations may already be taken.</summary>
    private static void ProposeStaleSchedule(ControlPlane plane)
    {
        AddService(plane);
        foreach (var key in plane.State.ServicesWithHistory.ToArray())
            foreach (var part in new ServiceController().Decide(new ReconcileContext(plane.State, plane.Now, plane.Ids), key).Parts)
                plane.Propose(part);
        var old = new SchedulingController().Decide(new ReconcileContext(plane.State, plane.Now, plane.Ids), "pending");
        if (HasNetworks(plane))
            AttachOrDetach(plane);
        if (plane.Random.Next(2) == 0)
            plane.Settle();
        foreach (var part in old.Parts)
            plane.Propose(part);
    }

    private static void AttachOrDetach(ControlPlane plane)
    {
        var small = plane.State.NetworkNamed("small")!;
        if (plane.State.Containers.Count > 2)
            plane.Apply(Change.Delete(plane.State.Containers.Values.First()));
        else if (FreeAddress.TryFind(plane.State, small, $"{plane.State.Index}", out var address))
            plane.Apply(Change.Create(new AttachedContainer
            {
                Endpoint = $"{plane.State.Index}", NodeId = new NodeId("n0"), Address = address,
            }));
    }

    /// <summary>Adds a network, or deletes one if it is unused.</summary>
    private static void ChangeNetworks(ControlPlane plane)
    {
        if (plane.State.Networks.Count < 4)
            plane.AddNetwork($"w{plane.State.Index}", spec => spec with { Ipv6 = plane.Random.Next(2) == 0 });
        else
            plane.Propose(Transaction.Of(Change.Delete(plane.State.Networks.Values.Last(network => network.Spec.Name[0] == 'w'))));
    }

    private static void Rebalance(ControlPlane plane)
    {
        var scope = new RebalanceScope(plane.State.Services.Values, MaxMoves: 1 + plane.Random.Next(5), WithLocalData: false);
        plane.Apply([.. Rebalancer.Evict(Rebalancer.Plan(plane.State, scope, plane.Now).Moves, plane.Now)]);
    }

    private static void AddService(ControlPlane plane)
    {
        if (plane.State.Services.Count >= 5)
            return;
        var networks = plane.State.Networks.Values.Where(network => !network.Spec.Ingress && plane.Random.Next(3) == 0
            && FreeAddress.TryFind(plane.State, network, "", out _)).ToArray();
        plane.AddService($"s{plane.State.Index}", plane.Random.Next(8), spec => spec with
        {
            Mode = ModeOf(plane, spec.Mode),
            Update = PolicyOf(plane),
            Endpoint = new EndpointSpec[]
            {
                new(), new() { Mode = EndpointMode.DnsRoundRobin }, new() { Ports = [new PortConfig { Target = 80 }] },
            }[plane.Random.Next(HasNetworks(plane) ? 3 : 2)],
            Template = spec.Template with
            {
                Networks = [.. networks.Select(network => new NetworkAttachment { Network = network.Id.Value })],
                Resources = new ResourceRequirements
                {
                    Reservations = new NodeResources { MemoryBytes = plane.Random.Next(4) * 256 * ControlPlane.MiB },
                },
            },
        });
    }

    private static ServiceMode ModeOf(ControlPlane plane, ServiceMode replicated) =>
        plane.Random.Next(3) == 0 ? replicated : replicated with
        {
            Kind = (ModeKind)plane.Random.Next(4),
            MaxConcurrent = (ulong)plane.Random.Next(4),
            TotalCompletions = (ulong)plane.Random.Next(1, 6),
        };

    private static UpdatePolicy? PolicyOf(ControlPlane plane) =>
        plane.Random.Next(3) == 0 ? null : new UpdatePolicy
        {
            Parallelism = (ulong)plane.Random.Next(3),
            Delay = TimeSpan.FromSeconds(plane.Random.Next(2) * 10),
            Order = (UpdateOrder)plane.Random.Next(2),
            FailureAction = (FailureAction)plane.Random.Next(3),
            MaxFailureRatio = plane.Random.Next(2) * 0.5,
        };

    private static void ChangeImage(ControlPlane plane, ServiceId id) => plane.UpdateService(
        id,
        spec => spec with
        {
            Template = spec.Template with
            {
                Container = spec.Template.Container with { Image = $"app:{plane.Random.Next()}" },
            },
        },
        template: false);

    /// <summary>Removes the node, down or not, and adds a new one.</summary>
    private static void ReplaceNode(ControlPlane plane, string node)
    {
        plane.Apply(Change.Delete(plane.State.Node(new NodeId(node))!));
        AddNode(plane, $"n{plane.State.Index}");
    }

    /// <summary>Replaces the service by a new one of the same name before the old tasks have ended.</summary>
    private static void Recreate(ControlPlane plane, ServiceId id)
    {
        var old = plane.State.Service(id)!;
        var next = old with { Id = new ServiceId($"again{plane.State.Index}"), Meta = ObjectMeta.New(plane.Now) };
        plane.Apply(
            [
                Change.Delete(old),
                .. Revisions.First(plane.State, next with
                {
                    Revision = 1, TemplateRevision = 1, PreviousRevision = null, UpdateStatus = null,
                }),
            ]);
    }

    /// <summary>Proposes a stale decision, as after a proposal that seemed to fail but was committed.</summary>
    private static void ProposeStaleDecision(ControlPlane plane)
    {
        var before = plane.State;
        plane.RunAgents(share: 0.3);
        if (plane.Random.Next(2) == 0)
            FailSomeTask(plane);
        var context = new ReconcileContext(before, plane.Now, plane.Ids);
        plane.Settle();
        foreach (var key in before.ServicesWithHistory)
            foreach (var part in new ServiceController().Decide(context, key).Parts)
                plane.Propose(part);
    }

    private static void RandomService(ControlPlane plane, Action<ServiceId> act)
    {
        if (plane.State.Services.Count > 0)
            act(plane.State.Services.Values.ElementAt(plane.Random.Next(plane.State.Services.Count)).Id);
    }

    private static void SetAvailability(ControlPlane plane, string node, Availability availability) =>
        plane.ChangeNode(node, old => old with { Spec = old.Spec with { Availability = availability } });

    private static void FailSomeTask(ControlPlane plane)
    {
        var running = plane.State.Tasks.Values.Where(task => task.Status.State == TaskState.Running).ToArray();
        if (running.Length > 0)
            plane.Report(running[plane.Random.Next(running.Length)], TaskState.Failed, "task: non-zero exit (1)");
    }
}
