using Orchestrator.Manager.Sessions;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Sessions;

/// <summary>
/// No request is lost: in any order of events, no node routes new connections to a task that is not listening.
/// Nodes may be arbitrarily slow here. Timeouts apply only to nodes whose daemon is disconnected.
/// </summary>
public sealed class RotationTests
{
    private const int Steps = 1500;
    private static readonly string[] Names = ["one", "two", "three", "four"];

    private Random random = null!;
    private ControlPlane plane = null!;
    private FakeTimeProvider clock = null!;
    private SessionTable sessions = null!;
    private DelayedStops held = null!;
    private RouteTable table = null!;
    private Host[] hosts = [];
    private ServiceId web;

    [Test]
    public void A_task_listens_as_long_as_any_node_sends_to_it([Seeds(20)] int seed)
    {
        random = new Random(seed);
        plane = NetworkedPlane.Create();
        hosts = [.. Names.Select((name, at) => new Host(plane.AddNetworkedNode(name, at + 1).Id))];
        web = plane.AddNetworkedService("web", publishes: true);
        plane.UpdateService(web, spec => spec with { Update = new UpdatePolicy { Parallelism = 2 } }, template: false);
        plane.Scale(web, 4);
        ChangeLeader();
        var served = 0;
        for (var step = 0; step < Steps; step++)
        {
            var what = RandomStep();
            foreach (var host in hosts)
                foreach (var task in host.View.Tasks.Values.Where(task => task.IsReady && host.Answers(task)))
                {
                    served++;
                    Assert.That(hosts[task.Node - 1].Listening, Does.Contain(task.Id), $"{host.Id} sends to it; step {step}: {what}");
                }
        }
        Assert.That(served, Is.Positive);
    }

    private string RandomStep()
    {
        var host = hosts[random.Next(hosts.Length)];
        switch (random.Next(100))
        {
            case < 80 when sessions.Find(host.Id) is null:
                return $"the daemon of {host.Id} is away";
            case < 30:
                SendUpdates(host);
                return $"{host.Id} is told";
            case < 55:
                host.Carry(held);
                return $"{host.Id} carries what it was told";
            case < 80:
                host.Work(plane, random);
                UpdateRoutes();
                return $"{host.Id} works";
            case < 93:
                plane.Settle();
                UpdateRoutes();
                return "managers decide";
            case < 94:
                AdvanceTime();
                return "time passes";
            case < 96 when sessions.Find(host.Id) is { } session:
                sessions.Remove(session, "its daemon ends");
                return $"{host.Id} has no session";
            case < 97:
                Greet(host);
                return $"{host.Id} has another session";
            case < 98:
                ChangeLeader();
                return "another manager leads";
            default:
                Change(host);
                UpdateRoutes();
                return "somebody changes something";
        }
    }

    private void Change(Host host)
    {
        switch (random.Next(4))
        {
            case 0:
                plane.Scale(web, random.Next(1, 7));
                break;
            case 1:
                plane.ChangeNode(host.Id.Value, node => node with
                {
                    Spec = node.Spec with
                    {
                        Availability = node.Spec.Availability == Availability.Drain ? Availability.Active : Availability.Drain,
                    },
                });
                break;
            default:
                plane.UpdateService(web, spec => spec with
                {
                    Template = spec.Template with { Container = new ContainerSpec { Image = $"app:{plane.State.Index}" } },
                }, template: true);
                break;
        }
    }

    /// <summary>Advances time. Connected nodes catch up; the others are marked down after a few calls.</summary>
    private void AdvanceTime()
    {
        foreach (var host in hosts.Where(host => sessions.Find(host.Id) is null))
        {
            host.Absences++;
            if (host.IsLost)
                plane.SetNodeState(host.Id.Value, NodeState.Down);
        }
        UpdateRoutes();
        foreach (var host in hosts.Where(host => sessions.Find(host.Id) is not null))
        {
            SendUpdates(host);
            host.Carry(held);
        }
        clock.Advance(DelayedStops.NodeTimeout);
        held.ReleaseTimedOut();
    }

    /// <summary>Updates the route table, as the dispatcher does after each state change.</summary>
    private void UpdateRoutes()
    {
        var next = table.After(plane.State);
        held.Begin(table, next);
        table = next;
    }

    private void ChangeLeader()
    {
        clock = new FakeTimeProvider();
        sessions = new SessionTable(clock);
        held = new DelayedStops(sessions, clock);
        table = RouteTable.Of(plane.State);
        held.Begin(before: null, table);
        foreach (var host in hosts.Where(host => host.View.Version == 0 || random.Next(4) > 0))
            Greet(host);
    }

    private void Greet(Host host)
    {
        sessions.Open(host.Id);
        host.Greet();
        if (!plane.State.Node(host.Id)!.IsDown)
            return;
        plane.SetNodeState(host.Id.Value, NodeState.Ready);
        UpdateRoutes();
    }

    /// <summary>Sends network and assignment updates, as a session does when it is woken.</summary>
    private void SendUpdates(Host host)
    {
        if (host.Session.Next(table, plane.State.Node(host.Id)!) is { } set)
            host.Sets.Enqueue(set);
        else
            held.Acknowledge(host.Id, host.Session.AppliedVersion);
        var delta = AssignmentDiff.Between(host.Told, table.State, host.Id, held.IsDelayed);
        if (ReferenceEquals(host.Told, AssignmentView.Empty))
            host.Listening.IntersectWith(delta.Put.Select(task => task.TaskId));
        host.Told = delta.Next;
        foreach (var task in delta.Put)
            host.Take(task);
        host.Listening.ExceptWith(delta.Removed);
    }

    /// <summary>A node and its agent.</summary>
    private sealed class Host(NodeId id)
    {
        private readonly Dictionary<TaskId, TaskState> wanted = [];

        public NodeId Id => id;

        public HashSet<TaskId> Listening { get; } = [];

        /// <summary>The routes applied in the node's kernel.</summary>
        public NetworkView View { get; private set; } = NetworkView.Empty;

        public SessionNetworks Session { get; private set; } = new();

        public AssignmentView Told { get; set; } = AssignmentView.Empty;

        public Queue<NetworkUpdate> Sets { get; } = new();

        /// <summary>Time steps spent disconnected since the node last applied a network set.</summary>
        public int Absences { get; set; }

        public bool IsLost => Absences >= 3;

        /// <summary>Stops on other nodes do not wait for a lost node. Its own tasks do, once it is back.</summary>
        public bool Answers(RoutedTask task) => !IsLost || task.Node == View.Self;

        public void Greet()
        {
            (Session, Told) = (new SessionNetworks(), AssignmentView.Empty);
            Sets.Clear();
        }

        /// <summary>A task assigned to stop closes its listener immediately and never runs again.</summary>
        public void Take(Assignment task)
        {
            if (wanted.GetValueOrDefault(task.TaskId) < task.Desired)
                wanted[task.TaskId] = task.Desired;
            if (wanted[task.TaskId] >= TaskState.Shutdown)
                Listening.Remove(task.TaskId);
        }

        public void Carry(DelayedStops held)
        {
            while (Sets.TryDequeue(out var set))
                (View, Absences) = (View.With(set)!, 0);
            Session.Acknowledge(View.Version);
            held.Acknowledge(id, Session.AppliedVersion);
        }

        /// <summary>Advances a random subset of the node's tasks and reports their status.</summary>
        public void Work(ControlPlane plane, Random random)
        {
            foreach (var (task, desired) in wanted.Where(_ => random.Next(2) == 0))
            {
                if (desired == TaskState.Running)
                    Listening.Add(task);
                if (plane.State.Task(task) is { Status.State: < TaskState.Complete } stored)
                    plane.Report(stored, desired >= TaskState.Shutdown ? TaskState.Shutdown : desired);
            }
        }
    }
}
