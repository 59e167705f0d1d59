using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Rare requests, some of them long, reach a service with a minimum of 0 while all the usual faults happen.</summary>
public sealed class ScaleToZeroSimulationTests
{
    [Test]
    public void A_held_request_gets_a_task_and_a_service_in_use_keeps_one() => Run(Enumerable.Range(1, 4));

    [Test, Category("Long")]
    public void No_seed_of_many_breaks_a_rule() => Run(Enumerable.Range(100, 150));

    private static void Run(IEnumerable<int> seeds)
    {
        var (sleeps, wakes) = (0, 0);
        foreach (var seed in seeds)
        {
            SimulatedSite? site = null;
            Assert.That(ClusterSimulation.Failure(seed, cluster => site = new SimulatedSite(cluster)), Is.Null);
            (sleeps, wakes) = (sleeps + site!.Sleeps, wakes + site.Wakes);
        }
        TestContext.Out.WriteLine($"{sleeps} times to zero, {wakes} times back");
        Assert.That(wakes, Is.Positive, "the scenario must scale to zero and back");
    }

    /// <summary>The clients and the proxies of one service. Requests are held without a time limit.</summary>
    private sealed class SimulatedSite
    {
        private const string Name = "site";

        private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250);

        /// <summary>Of the leader, whose clock dates a decision.</summary>
        private static readonly TimeSpan ClockError = TimeSpan.FromSeconds(2);

        /// <summary>For this long, the leader uses the last report of a node that has been cut off.</summary>
        private static readonly TimeSpan Staleness = (SimulatedUsage.Period * 3) + TimeSpan.FromSeconds(2);

        private readonly SimulatedCluster _cluster;
        private readonly List<SimulatedRequest> _requests = [];
        private readonly Dictionary<Host, DateTimeOffset> _reportedAt = [];

        public SimulatedSite(SimulatedCluster cluster)
        {
            _cluster = cluster;
            cluster.Usage.Default = _ => new();
            cluster.Usage.Proxied = Sample;
            cluster.MoreControllers.Add(() => new AutoscaleController());
            cluster.Observers.Add(Observe);
            cluster.Goals.Add(() => _requests.Exists(request => request.EndsAt is null) ? "a request is still held"
                : Site is { } site && !State.IsIdle(site) ? "the unused service is not at zero"
                : null);
            PlanRequest();
            Tick();
        }

        public int Sleeps { get; private set; }

        public int Wakes { get; private set; }

        private StateSnapshot State => _cluster.Rules.State;

        private Service? Site => State.ServiceNamed(Name);

        private DateTimeOffset Now => _cluster.Hosts[0].Clock.Steady;

        private void PlanRequest() => _cluster.After(TimeSpan.FromMilliseconds(_cluster.Random.Next(1000, 45_000)), () =>
        {
            if (_cluster.IsHealed)
                return;
            var length = TimeSpan.FromSeconds(_cluster.Random.Next(4) == 0 ? 40 : 0.1);
            if (Site is { } site)
                _requests.Add(new(site.Id, _cluster.Hosts[_cluster.Random.Next(_cluster.Hosts.Length)], Now, length));
            PlanRequest();
        });

        private void Tick() => _cluster.After(Step, () =>
        {
            var site = Site;
            _requests.RemoveAll(request => request.Service != site?.Id);
            if (site is null && !_cluster.IsHealed && !State.Nodes.IsEmpty && _cluster.Random.Next(8) == 0)
                Create();
            foreach (var request in _requests.Where(request => request.EndsAt is null))
            {
                if (Now - _reportedAt.GetValueOrDefault(request.Host) >= HeldRequests.RepeatPeriod
                    && request.Host.Agent?.TrySay(new ActivationRequest { Services = [request.Service] }) == true)
                    _reportedAt[request.Host] = Now;
                if (State.TasksOf(request.Service).Values.Any(TaskRouting.IsReady))
                    request.EndsAt = Now + request.Length;
            }
            Tick();
        });

        private void Create()
        {
            if (_cluster.AnyManager() is not { } manager || manager.State.ServiceNamed(Name) is not null)
                return;
            var spec = new ServiceSpec
            {
                Name = Name,
                Labels = StringMap.Empty.Add(AutoscaleOptions.Policy.Label, "min=0,max=1").Add(ActivationOptions.Idle.Label, "8s")
                    .Add(HttpOptions.Ports.Label, "80"),
                Template = new TaskTemplate { Container = new ContainerSpec { Image = $"{Images.Good}:1" } },
            };
            var changes = UserWrites.Create(manager.State, new ServiceId($"site{manager.State.Index}"), spec, Now);
            manager.Propose(new Transaction { Changes = changes }, fence: 0, _ => { });
        }

        private ImmutableArray<RequestSample> Sample(Host host) =>
        [
            .. _requests.Where(request => request.Host == host).GroupBy(request => request.Service, (service, own) => new RequestSample
            {
                ServiceId = service,
                PerSecond = own.Count(request => Now - request.ArrivedAt <= SimulatedUsage.Period) / SimulatedUsage.Period.TotalSeconds,
                InFlight = own.Count(request => !(request.EndsAt <= Now)),
            }).Where(sample => sample.PerSecond > 0 || sample.InFlight > 0),
        ];

        private void Observe(StateSnapshot before, StateSnapshot after)
        {
            foreach (var request in _requests)
                request.MayBeUnseen |= after.Node(request.Host.Id) is not { IsDown: false };
            if (Site is not { } site || before.Service(site.Id) is not { } old || before.IsIdle(old) == after.IsIdle(site))
                return;
            if (!after.IsIdle(site))
            {
                Wakes++;
                SafetyViolation.Unless(_requests.Count > 0 || before.AwaitsVerification(old),
                    "only a request or a new template wakes a service", () => $"{site.Id}");
                return;
            }
            Sleeps++;
            var decidedAt = after.AutoscalerOf(site.Id)!.Decisions[^1].At;
            var open = _requests.Find(request => !request.MayBeUnseen
                && request.ArrivedAt < decidedAt - ClockError - Staleness && !(request.EndsAt <= decidedAt + ClockError));
            SafetyViolation.Unless(open is null, "no service is scaled to zero with a request in flight", () => $"{open}");
            SafetyViolation.Unless(site.UpdateStatus is not { IsInProgress: true }, "nor during an update", () => $"{site.Id}");
        }
    }

    private sealed record SimulatedRequest(ServiceId Service, Host Host, DateTimeOffset ArrivedAt, TimeSpan Length)
    {
        /// <summary>Null while it is held.</summary>
        public DateTimeOffset? EndsAt { get; set; }

        /// <summary>Its node has been down, so that the leader did not wait for its reports.</summary>
        public bool MayBeUnseen { get; set; }
    }
}
