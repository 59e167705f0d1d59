using Orchestrator.Control;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Queues;

/// <summary>Queue settings and reports, through the CLI and the real API.</summary>
public sealed class QueueCommandTests
{
    private const string Update = "/swarmnet/v1/namespaces/blue/update";

    private readonly IdSource _ids = new(new Random(1).NextBytes);
    private ApiHost _host = null!;

    private ClusterNamespace Blue => _host.State.All(StoredKinds.Namespaces)["blue"];

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        var node = ControlPlane.WithNetworks(_host.State.Nodes.Values.Single());
        await _host.ApplyAsync(Change.Update(node with
        {
            Description = node.Description with
            {
                Capabilities = (AgentCapabilities)(-1), Resources = new() { NanoCpus = 9 * ControlPlane.Core, MemoryBytes = 18L << 30 },
            },
        }));
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [Test]
    public async Task The_example_of_the_DRF_paper_is_reclaimed_reported_and_hidden_from_other_teams()
    {
        await OutAsync("namespace create --weight 1 blue");
        await OutAsync("namespace create --guarantee-cpu 1.5 --reclaim fair-share red");
        await CreateAsync("blue", "a", cpus: 1, gibibytes: 4);
        await DecideAsync(TimeSpan.Zero);
        await CreateAsync("red", "b", cpus: 3, gibibytes: 1);
        await DecideAsync(TimeSpan.Zero);
        await DecideAsync(TimeSpan.FromSeconds(20));

        Assert.That(await OutAsync("queue ls --format {{.Name}}|{{.Guarantee}}|{{.Allocated}}|{{.Borrowed}}|{{.Share}}|{{.FairShare}}|{{.Waiting}}"), Is.EqualTo("""
            blue||cpu=3,memory=12GiB|cpu=3,memory=12GiB|66.7%|50%|7
            default||||0%|33.3%|0
            red|cpu=1.5,memory=3GiB|cpu=6,memory=2GiB|cpu=4.5|66.7%|50%|8

            """));
        Assert.That(await OutAsync("queue inspect --pretty red"), Does.Match(@"memory +none +3GiB +2GiB +0MiB +18GiB"));
        Assert.That(await OutAsync("-n blue explain service a"), Does.Contain("queue blue would exceed its fair share: no suitable node"));
        Assert.That(await OutAsync("-n blue service ps --no-trunc a"), Does.Contain("preempted: another queue reclaimed its fair share"));
        Assert.That((await _host.GetAsync("/metrics")).Body, Does.Contain("swarmnet_queue_waiting_tasks{queue=\"red\"} 8"));
        Assert.That(
            _host.State.Events.ToSerialized().Events.Where(one => one.Type == "namespace" || one.Action == "preempt").Select(one =>
                $"{one.Type} {one.Action} {one.Attributes["namespace"]}: {one.Attributes.GetValueOrDefault("queue") ?? one.Attributes["reason"]}"),
            Is.EqualTo(
            [
                "namespace update blue: weight=1", "namespace update red: guarantee.cpu=1500000000 reclaim=fair-share",
                "task preempt blue: preempted: another queue reclaimed its fair share",
            ]));

        var user = await _host.CreateUserAsync("dev", "deployer:blue");
        Assert.That(Expect(200, await user.GetAsync("/swarmnet/v1/queues")).Json.AsArray().Select(queue => (string?)queue!["Name"]), Is.EqualTo(["blue"]));
        Expect(404, await user.GetAsync("/swarmnet/v1/queues/red"));
        Expect(403, await user.PostAsync(Update, """{"Queue":{"Weight":1000}}"""));
    }

    [Test]
    public async Task Quota_and_queue_settings_change_independently()
    {
        await OutAsync("namespace create --quota-tasks 5 --guarantee-memory 12.5% --reclaim guarantee --reclaimable false blue");
        await OutAsync("namespace update --quota-tasks 7 blue");
        await OutAsync("namespace update --weight 3 blue");
        Assert.That(string.Join(' ', Blue.Queue!.Describe()), Is.EqualTo("weight=3 guarantee.memory=12.5% reclaim=guarantee reclaimable=false"));
        Assert.That((await RunAsync("queue ls")).Error, Is.Empty);

        await OutAsync("namespace update --weight none --guarantee-memory none --reclaim never --reclaimable true blue");
        Assert.That((Blue.Queue, Blue.Quota.Tasks), Is.EqualTo(((QueueSettings?)null, (long?)7)));
        Assert.That((await RunAsync("queue ls")).Error, Does.Contain("Fair sharing is off"));
    }

    [Test]
    public async Task Invalid_settings_are_refused_and_change_nothing()
    {
        await OutAsync("namespace create --guarantee-cpu 6 red");
        await OutAsync("namespace create blue");
        foreach (var (flags, message) in new[]
        {
            ("--guarantee-cpu 34%", "34% requested, and 66.67% guaranteed to other queues"),
            ("--guarantee-memory 19g", "the guarantees of memory would exceed the cluster's capacity"),
            ("--guarantee-resource gpu=1", "no available node has the resource \"gpu\""),
            ("--guarantee-resource gpu", "expected KIND=AMOUNT"),
            ("--guarantee-cpu 101%", "from 0% to 100%"),
            ("--weight 0", "from 1 to 1000"),
            ("--reclaim guarantee", "has no effect without a guarantee"),
            ("--reclaim always", "never, guarantee, fair-share"),
        })
            Assert.That((await RunAsync($"namespace update --quota-tasks 1 {flags} blue")).Error, Does.Contain(message));
        foreach (var queue in new[]
        {
            """{"Weight":1001}""", """{"Reclaim":"yes"}""", """{"Guarantees":{"cpu":{}}}""", """{"Guarantees":{"cpu":null}}""",
            """{"Guarantees":{"cpu":{"Amount":1,"Percent":1}}}""", """{"Guarantees":{"cpu":{"Percent":0.001}}}""", """{"Guarantees":{"cpu":{"Amount":-2}}}""",
        })
            Expect(400, await _host.PostAsync(Update, $$"""{"Queue":{{queue}} }"""));
        Assert.That((Blue.Queue, Blue.Quota.Tasks), Is.EqualTo(((QueueSettings?)null, (long?)null)));
        await OutAsync("namespace update --guarantee-cpu 3 blue");
    }

    private async Task CreateAsync(string space, string name, long cpus, long gibibytes) => Expect(201, await _host.PostAsync($"/ns/{space}/services/create", $$"""
        {"Name":"{{name}}","Mode":{"Replicated":{"Replicas":10} },"TaskTemplate":{"ContainerSpec":{"Image":"app.test/app:1"},
         "Resources":{"Reservations":{"NanoCPUs":{{cpus * ControlPlane.Core}},"MemoryBytes":{{gibibytes << 30}} } } } }
        """));

    /// <summary>Runs the controllers until nothing changes. Tasks stop at once.</summary>
    private async Task DecideAsync(TimeSpan later)
    {
        for (var seen = 0UL; seen != _host.State.Index;)
        {
            seen = _host.State.Index;
            ReconcileContext Context() => new(_host.State, TimeProvider.System.GetUtcNow() + later, _ids);
            foreach (var service in _host.State.Services.Values)
                if (ServiceReconciler.Decide(Context(), service.Id).Changes is { IsEmpty: false } changes)
                    await _host.ApplyAsync([.. changes]);
            foreach (var part in new SchedulingController().Decide(Context(), "").Parts)
                await _host.ApplyAsync([.. part.Changes]);
            foreach (var task in _host.State.Tasks.Values.Where(task => task.Desired > TaskState.Complete && task.Status.State.HoldsResources()))
                await _host.ApplyAsync(Change.Update(task with { Status = task.Status with { State = TaskState.Shutdown } }));
        }
    }

    private Task<CliOutcome> RunAsync(string line) =>
        CliRun.RunAsync(["-H", _host.Address.Replace("http", "tcp", StringComparison.Ordinal), .. line.Split(' ')]);

    private async Task<string> OutAsync(string line)
    {
        var outcome = await RunAsync(line);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Out;
    }
}
