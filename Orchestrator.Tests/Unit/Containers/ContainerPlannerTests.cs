using System.Text.Json.Nodes;
using Orchestrator.Control.Containers;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Containers;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Tests.Unit.Containers;

/// <summary>Three nodes, a to c, with 2 CPUs and 4 GiB each. The request arrives at a.</summary>
public sealed class ContainerPlannerTests
{
    private const string OnB = """ "Env": ["constraint:node==b"] """;
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch;
    private static readonly NodeInventory Nothing = new([], null, [], []);

    private readonly Dictionary<NodeId, NodeInventory> _surveys = [];
    private StateSnapshot _state = null!;
    private int _ids;

    [SetUp]
    public void Reset()
    {
        (_state, _ids) = (StateSnapshot.Empty, 0);
        Apply(Change.Create(new Cluster { Id = new ClusterId("cluster") }));
        foreach (var name in new[] { "a", "b", "c" })
        {
            Apply(Change.Create(ApiHost.SampleNode(name, name)));
            _surveys[new NodeId(name)] = Nothing;
        }
    }

    [Test]
    public void Spread_uses_all_nodes() => Assert.That(RunMany(6, ""), Is.EqualTo("aabbcc"));

    [Test]
    public void Testcontainers_gets_the_node_on_which_it_expects_the_ports() =>
        Assert.That(RunMany(3, """ "Labels": {"org.testcontainers": "true"} """), Is.EqualTo("aaa"));

    [Test]
    public void Binpack_fills_a_node_before_it_uses_another()
    {
        var nodes = RunMany(5, """ "Labels": {"swarmnet.strategy": "binpack"}, "HostConfig": {"Memory": 1073741824} """);
        Assert.That(nodes.CountBy(node => node).Select(count => count.Value), Is.EquivalentTo(new[] { 4, 1 }));
    }

    [Test]
    public void Random_uses_all_nodes_unevenly()
    {
        var counts = RunMany(100, """ "Labels": {"swarmnet.strategy": "random"} """).CountBy(node => node).Select(count => count.Value).ToArray();
        Assert.That(counts, Has.Length.EqualTo(3));
        Assert.That(counts.Max() - counts.Min(), Is.GreaterThan(1));
    }

    [TestCase(""" "HostConfig": {"PortBindings": {"80/tcp": [{"HostPort": "8080"}]}} """, "port 8080/tcp")]
    [TestCase(""" "ExposedPorts": {"53/udp": {}}, "HostConfig": {"NetworkMode": "host"} """, "port 53/udp")]
    [TestCase(""" "HostConfig": {"Memory": 3000000000} """, "memory")]
    [TestCase(""" "hostconfig": {"nanocpus": 1500000000} """, "CPU")]
    [TestCase(""" "HostConfig": {"CpuQuota": 150000} """, "CPU")]
    [TestCase(""" "Labels": {"app": "db"}, "Env": ["affinity:app!=db"] """, "app!=db")]
    public void A_container_that_fits_once_per_node_is_refused_the_fourth_time(string fields, string reason)
    {
        Assert.That(RunMany(3, fields), Is.EqualTo("abc"));
        Assert.That(Refusal(fields), Does.Contain("a: ").And.Contain(reason));

        Apply(Change.Update(_state.Standalones.Values.Single(container => container.NodeId.Value == "b") with { IsActive = false }));
        Assert.That(Run(fields), Is.EqualTo("b"), "an exited container holds nothing");
    }

    [Test]
    public void Removing_containers_frees_all_of_their_usage()
    {
        RunMany(3, """ "HostConfig": {"Memory": 5, "PortBindings": {"80/tcp": [{"HostPort": "80"}]}} """);
        Assert.That(_state.AllocatedOn(new NodeId("a")).MemoryBytes, Is.EqualTo(5));
        Apply([.. _state.Standalones.Values.Select(container => Change.Delete(container))]);
        Assert.That(_state.AllocatedByNode, Is.Empty);
    }

    [TestCase(""" "Env": ["affinity:container==db"] """)]
    [TestCase(""" "HostConfig": {"Links": ["db:alias"]} """)]
    [TestCase(""" "HostConfig": {"Links": ["/b/db:/web/alias"]} """)]
    [TestCase(""" "HostConfig": {"VolumesFrom": ["db:ro"]} """)]
    [TestCase(""" "HostConfig": {"NetworkMode": "container:f00d"} """)]
    [TestCase(""" "HostConfig": {"NetworkMode": "local"} """)]
    [TestCase(""" "HostConfig": {"Binds": ["data:/data"]} """)]
    [TestCase(""" "HostConfig": {"Mounts": [{"Type": "volume", "Source": "data"}]} """)]
    public void A_container_goes_to_what_it_depends_on(string fields)
    {
        Run(OnB, "db");
        _surveys[new NodeId("b")] = new(
            [JsonNode.Parse("""{"Id": "f00d1234", "Names": ["/db"]}""")!], null, ["data"], [new EngineNetwork("1", "local", "")]);
        Assert.That(RunMany(3, fields), Is.EqualTo("bbb"));
    }

    [TestCase(""" "HostConfig": {"Links": ["db:db"]} """, "No such container: db")]
    [TestCase(""" "HostConfig": {"NetworkMode": "none-such"} """, "network none-such not found")]
    [TestCase(""" "Env": ["constraint:node=b"] """, "constraint")]
    [TestCase(""" "Env": ["constraint:node==z"] """, "a: requires node==z, the node has a")]
    [TestCase(""" "Env": ["reschedule:on-node-failure"] """, "not rescheduled")]
    [TestCase(""" "Labels": {"swarmnet.strategy": "best"} """, "swarmnet.strategy")]
    public void A_request_that_cannot_be_met_is_refused_with_the_reason(string fields, string reason) =>
        Assert.That(Refusal(fields), Does.Contain(reason));

    [TestCase(0)]
    [TestCase(1)]
    public void A_placement_that_missed_another_managers_is_refused(int earlier)
    {
        RunMany(earlier, "");
        var stale = ContainerPlanner.Reserve(_state, Plan(Request("")));
        Run("");
        Assert.That(StateStore.After(_state, Transaction.Of(stale), out _), Is.Null);
    }

    [TestCase("[]", "bbb")]
    [TestCase("""["app@sha256:1"]""", "abc")]
    public void An_image_of_a_worker_runs_elsewhere_only_if_it_can_be_pulled(string digests, string nodes)
    {
        _surveys[new NodeId("b")] = Nothing with { Image = JsonNode.Parse($$"""{"RepoDigests": {{digests}} }""") };
        Assert.That(RunMany(3, ""), Is.EqualTo(nodes));
    }

    [Test]
    public void A_name_is_unique_in_the_cluster()
    {
        Run("", "db");
        Assert.That(() => Run("", "db"), Throws.TypeOf<ApiException>().With.Message.Contain("\"/db\" is already in use"));
    }

    [Test]
    public void Host_paths_mean_the_node_of_the_request_unless_a_constraint_selects_another()
    {
        const string Bind = """ "HostConfig": {"Binds": ["/srv:/srv"]} """;
        Assert.That(RunMany(2, Bind) + Run($"{Bind}, {OnB}"), Is.EqualTo("aab"));
        _surveys.Remove(new NodeId("a"));
        Assert.That(Refusal(Bind), Does.Contain("b: the bind mounts mean paths on a"));
    }

    [Test]
    public void A_new_volume_is_refused_while_an_older_node_may_have_it()
    {
        const string Mount = """ "HostConfig": {"Binds": ["data:/data"]} """;
        _surveys.Remove(new NodeId("c"));
        Assert.That(Refusal(Mount), Does.Contain("volume data may be on c"));
        Assert.That(Run($"{Mount}, {OnB}"), Is.EqualTo("b"));
    }

    [Test]
    public void Containers_that_share_a_new_volume_share_a_node() =>
        Assert.That(RunMany(3, """ "HostConfig": {"Binds": ["new:/data"]} """).Distinct().Count(), Is.EqualTo(1));

    [Test]
    public void A_volume_on_an_unreachable_node_is_not_replaced_by_an_empty_one()
    {
        var node = _state.Node(new NodeId("c"))!;
        Apply(Change.Update(node with { Description = node.Description with { Volumes = new() { Volumes = [new() { Name = "data", IsLocal = true }] } } }));
        _surveys.Remove(node.Id);
        Assert.That(Refusal(""" "HostConfig": {"Binds": ["data:/data"]} """), Does.Contain("a: volume data is on c"));
    }

    [Test]
    public void Two_copies_of_a_volume_need_a_constraint()
    {
        const string Mount = """ "HostConfig": {"Binds": ["data:/data"]} """;
        _surveys[new NodeId("b")] = _surveys[new NodeId("c")] = Nothing with { Volumes = ["data"] };
        Assert.That(Refusal(Mount), Does.Contain("volume data exists on b and c"));
        Assert.That(Run($"{Mount}, {OnB}"), Is.EqualTo("b"));
    }

    [Test]
    public void The_replacement_of_a_Compose_container_takes_over_its_node_and_port()
    {
        const string Fields = """
            "HostConfig": {"PortBindings": {"80/tcp": [{"HostPort": "80"}]}},
            "Labels": {"com.docker.compose.project": "p", "com.docker.compose.service": "s", "com.docker.compose.container-number": "1"}
            """;
        Assert.That(Run($"{Fields}, {OnB}") + Run(Fields), Is.EqualTo("bb"));
    }

    [Test]
    public void The_engine_gets_expressions_as_labels_and_names_without_the_node()
    {
        var body = Request(""" "Env": ["A=1", "constraint:node==b"], "HostConfig": {"Links": ["b/db:db"], "PidMode": "container:b/db"} """)
            .ToEngine("id1", "b");
        Assert.That(body.Texts("Env"), Is.EqualTo(new[] { "A=1" }));
        Assert.That(body.Map("Labels").Values, Is.EquivalentTo(new[] { "[\"node==b\"]", "id1" }));
        Assert.That(body["HostConfig"]!.ToJsonString(), Is.EqualTo("""{"Links":["db:db"],"PidMode":"container:db"}"""));
    }

    [Test]
    [Category("Slow")]
    public void Any_value_in_any_field_is_placed_or_refused()
    {
        string[] keys =
        [
            "Env", "Labels", "HostConfig", "Links", "Binds", "Mounts", "Type", "Source", "NetworkMode", "PortBindings", "80/tcp", "HostPort",
            "Memory", "NanoCpus", "CpuQuota", "CpuPeriod", "NetworkingConfig", "EndpointsConfig", "ExposedPorts", "VolumesFrom",
        ];
        string[] texts = ["", "/", ":", "a:b", "container:", "host", "volume", "constraint:", "affinity:a==/[/", "80", "99999"];
        var (random, placed) = (new Random(1), 0);
        for (var round = 0; round < 3000; round++)
        {
            var body = new JsonObject { ["Image"] = "x", ["HostConfig"] = Object(2) };
            body[keys[random.Next(keys.Length)]] = Value(3);
            try
            {
                var request = new ContainerRequest("", body);
                request.ToEngine("id", "a");
                Plan(request);
                placed++;
            }
            catch (ApiException e)
            {
                Assert.That(e.Status, Is.AnyOf(400, 409), body.ToJsonString());
            }
        }
        Assert.That(placed, Is.InRange(300, 2990));

        JsonObject Object(int depth) => new(random.GetItems(keys, 4).Distinct().Select(key => KeyValuePair.Create(key, Value(depth))));

        JsonNode? Value(int depth) => random.Next(depth > 0 ? 6 : 4) switch
        {
            0 => null,
            1 => random.GetItems([-1, 0, 1, long.MaxValue], 1)[0],
            2 or 3 => texts[random.Next(texts.Length)],
            4 => new JsonArray(Value(depth - 1), Value(depth - 1)),
            _ => Object(depth - 1),
        };
    }

    [Test]
    public void Sync_confirms_renames_stops_and_removes_records()
    {
        Run(OnB, "db");
        Sync(Now + StandaloneRecords.ReservationLifetime);
        Assert.That(_state.Standalones, Has.Count.EqualTo(1), "its manager may still be creating it");

        const string Running = """
            {"Id": "f00d", "Names": ["/web/db", "/renamed"], "State": "running", "Labels": {"swarmnet.standalone.id": "id1"},
             "Ports": [{"IP": "0.0.0.0", "PublicPort": 32768, "Type": "tcp"}, {"IP": "::", "PublicPort": 32768, "Type": "tcp"}]}
            """;
        Sync(Now, Running);
        Assert.That((_state.Standalones["id1"].ContainerId, _state.Standalones["id1"].Name), Is.EqualTo(("f00d", "renamed")));
        Assert.That(_state.AllocatedOn(new NodeId("b")).IsFree(new HostPort(PortProtocol.Tcp, 32768)), Is.False);
        Assert.That(StandaloneRecords.Decide(_state, new NodeId("b"), StandaloneListing.Read([JsonNode.Parse(Running)!]), Now), Is.Empty, "nothing is written twice");

        Sync(Now, Running.Replace("running", "exited"));
        Assert.That(_state.AllocatedByNode, Is.Empty);
        Sync(Now, Running.Replace("f00d", "a copy with the same labels"));
        Assert.That(_state.Standalones, Is.Empty);
    }

    [Test]
    public void Sync_removes_an_abandoned_reservation()
    {
        Run(OnB, "db");
        Sync(Now + (StandaloneRecords.ReservationLifetime * 2));
        Assert.That(_state.Standalones, Is.Empty);
    }

    private static ContainerRequest Request(string fields, string name = "") =>
        new(name, JsonNode.Parse($$"""{"Image": "app" {{(fields.Length > 0 ? "," : "")}} {{fields}} }""")!.AsObject());

    private void Sync(DateTimeOffset now, params string[] listed) =>
        Apply([.. StandaloneRecords.Decide(_state, new NodeId("b"), StandaloneListing.Read(listed.Select(json => JsonNode.Parse(json)!)), now)]);

    private StandaloneContainer Plan(ContainerRequest request) =>
        new ContainerPlanner(request, _surveys, new Dictionary<NodeId, string>(), new NodeId("a")).Plan(_state, $"id{++_ids}", Now);

    private string Run(string fields, string name = "")
    {
        var placed = Plan(Request(fields, name));
        Apply(ContainerPlanner.Reserve(_state, placed));
        return placed.NodeId.Value;
    }

    /// <returns>the nodes, sorted</returns>
    private string RunMany(int count, string fields) => string.Concat(Enumerable.Range(0, count).Select(_ => Run(fields)).Order());

    private string Refusal(string fields)
    {
        var error = Assert.Throws<ApiException>(() => Run(fields))!;
        Assert.That(error.Status, Is.Not.EqualTo(404), "clients take that for a missing image");
        return error.Message;
    }

    private void Apply(params Change[] changes) =>
        _state = StateStore.After(_state, Transaction.Of(changes), out var refusal) ?? throw new AssertionException($"{refusal}");
}
