using Orchestrator.Control.Store;
using static Orchestrator.Tests.Support.Builders.TestUsers;

namespace Orchestrator.Tests.Unit.Quotas;

[TestFixture("default"), TestFixture("blue")]
public sealed class QuotaTests(string space)
{
    private ApiHost _host = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        await _host.CreateNamespaceAsync("blue");
        await _host.CreateNamespaceAsync("green");
        Expect(201, await _host.PostAsync("/ns/green/services/create", Spec("elsewhere", 50, cpus: 1, mebibytes: 500, ports: 1)));
    }

    [TearDown]
    public async Task StopAsync() => await _host.DisposeAsync();

    [TestCase("""{"NanoCPUs":2500000000}""", "2 of 2.5 CPUs in use, 2 more requested")]
    [TestCase("""{"MemoryBytes":314572800}""", "200 of 300 MiB of memory in use, 200 more requested")]
    [TestCase("""{"Tasks":3}""", "2 of 3 tasks in use, 2 more requested")]
    [TestCase("""{"Ports":1}""", "1 of 1 published ports in use, 1 more requested")]
    public async Task A_refusal_gives_the_numbers_and_removing_a_service_frees_its_share(string quota, string numbers)
    {
        await SetAsync(quota);
        Expect(201, await CreateAsync(Spec("first", 2, cpus: 1, mebibytes: 100, ports: 1)));
        var second = Spec("second", 2, cpus: 1, mebibytes: 100, ports: 1);
        var refusal = Expect(403, await CreateAsync(second));
        Assert.That(refusal.Message, Is.EqualTo($"the quota of namespace {space} would be exceeded: {numbers}"));
        Assert.That((string?)refusal.Json["code"], Is.EqualTo("quota_exceeded"));
        Expect(200, await _host.SendAsync("DELETE", $"/ns/{space}/services/first"));
        Expect(201, await CreateAsync(second));
    }

    [Test]
    public async Task Concurrent_creates_fill_the_quota_exactly()
    {
        await SetAsync("""{"Tasks":10}""");
        var answers = await Task.WhenAll(Enumerable.Range(0, 40).Select(i => CreateAsync(Spec($"s{i}", 1))));
        Assert.That(answers.CountBy(answer => answer.Status).ToDictionary(), Is.EquivalentTo(new Dictionary<int, int> { [201] = 10, [403] = 30 }));
    }

    [Test]
    public async Task A_create_through_another_manager_between_check_and_commit_is_counted()
    {
        await SetAsync("""{"Tasks":2}""");
        Expect(201, await CreateAsync(Spec("first", 1)));
        var first = Stored("first");
        _host.Proposer.Meanwhile = () => Transaction.Of(
            Change.Update(first with { Spec = first.Spec with { Mode = new ServiceMode { Replicas = 2 } } }),
            Change.Update(_host.State.All(StoredKinds.Namespaces)[space]));
        Assert.That(Expect(403, await CreateAsync(Spec("second", 1))).Message, Does.Contain("2 of 2 tasks"));
    }

    [Test]
    public async Task A_namespace_over_its_quota_can_update_and_shrink_but_neither_grow_nor_roll_back_to_more()
    {
        Expect(201, await CreateAsync(Spec("web", 5)));
        await SetAsync("""{"Tasks":2,"MemoryBytes":1000000000}""");
        Expect(200, await UpdateAsync("web", Spec("web", 5).Replace("app:1", "app:2", StringComparison.Ordinal)));
        Expect(200, await UpdateAsync("web", Spec("web", 4)));
        Expect(403, await UpdateAsync("web", Spec("web", 5)));
        Expect(403, await UpdateAsync("web", "{}", "&rollback=previous"));
    }

    [Test]
    public async Task A_resource_with_a_quota_needs_a_limit()
    {
        await SetAsync("""{"MemoryBytes":1000000000}""");
        Assert.That(Expect(403, await CreateAsync(Spec("web", 1))).Message, Does.Contain("--limit-memory"));
        Expect(201, await CreateAsync(Spec("web", 1, mebibytes: 100)));
        Expect(403, await UpdateAsync("web", Spec("web", 1)));
        await SetAsync("""{"MemoryBytes":-1}""");
        Expect(200, await UpdateAsync("web", Spec("web", 1)));
    }

    [Test]
    public async Task Tasks_that_still_run_with_higher_limits_stay_charged()
    {
        await SetAsync("""{"NanoCPUs":4000000000}""");
        Expect(201, await CreateAsync(Spec("big", 1, cpus: 4)));
        var task = await _host.AddTaskAsync(Stored("big"), 1, TaskState.Running);
        Expect(200, await UpdateAsync("big", Spec("big", 1, cpus: 1)));
        await _host.ApplyAsync(Change.Update(Stored("big") with { UpdateStatus = new UpdateStatus { State = UpdateState.Paused } }));
        Expect(403, await CreateAsync(Spec("other", 1, cpus: 1)));
        await _host.ApplyAsync(Change.Update(task with { Desired = TaskState.Shutdown }));
        Expect(201, await CreateAsync(Spec("other", 1, cpus: 1)));
    }

    [Test]
    public async Task A_reservation_above_the_limit_is_charged()
    {
        await SetAsync("""{"NanoCPUs":2000000000}""");
        var spec = Spec("web", 1, cpus: 1).Replace("\"Limits\"", "\"Reservations\":{\"NanoCPUs\":3000000000},\"Limits\"", StringComparison.Ordinal);
        Assert.That(Expect(403, await CreateAsync(spec)).Message, Does.Contain("3 more requested"));
    }

    [TestCase("allow", 403), TestCase("forbid", 201), TestCase("replace", 201)]
    public async Task The_runs_of_a_scheduled_job_must_not_overlap(string policy, int status)
    {
        await SetAsync("""{"Tasks":2}""");
        Expect(status, await CreateAsync($$"""
            {"Name":"job","Mode":{"ReplicatedJob":{} },"TaskTemplate":{"ContainerSpec":{"Image":"app:1"} },
             "Labels":{"swarmnet.schedule":"* * * * *","swarmnet.schedule.concurrency":"{{policy}}"} }
            """));
    }

    private static string Spec(string name, int replicas, long cpus = 0, long mebibytes = 0, int ports = 0) => $$"""
        {"Name":"{{name}}","Mode":{"Replicated":{"Replicas":{{replicas}} } },
         "TaskTemplate":{"ContainerSpec":{"Image":"app:1"},
           "Resources":{"Limits":{"NanoCPUs":{{cpus * 1_000_000_000}},"MemoryBytes":{{mebibytes << 20}} } } },
         "EndpointSpec":{"Ports":[{{string.Join(',', Enumerable.Range(80, ports).Select(port => $$"""{"TargetPort":{{port}} }"""))}}]} }
        """;

    private Service Stored(string name) => _host.State.Services.Values.Single(service => service.Spec.Name == name);

    private async Task SetAsync(string quota) =>
        Expect(200, await _host.PostAsync($"/swarmnet/v1/namespaces/{space}/update", $$"""{"Quota":{{quota}} }"""));

    private Task<Answer> CreateAsync(string spec) => _host.PostAsync($"/ns/{space}/services/create", spec);

    private Task<Answer> UpdateAsync(string name, string spec, string query = "") =>
        _host.PostAsync($"/ns/{space}/services/{name}/update?version={Stored(name).Meta.Version}{query}", spec);
}
