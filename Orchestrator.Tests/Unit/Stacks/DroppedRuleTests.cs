using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Deployments;
using Orchestrator.Tests.Unit.Kubernetes;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>Neither Docker's client nor a rename drops an access rule that a command has set.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DroppedRuleTests
{
    private const int Conflict = 4;
    private const string Deploy = "stack deploy -d --prune --resolve-image never -c - shop";
    private const string Login = "--domain-basic-auth users";
    private const string Site = "domain=shop.test";
    private const string Users = $"{Site};domain.basic-auth=users";
    private const string DockerCommand = "&registryAuthFrom=spec";

    /// <summary>The labels in the files, and the flags of a command that narrows them.</summary>
    private static readonly string[][] Narrowings =
    [
        [Site, Login],
        [Users, "--domain-basic-auth admins"],
        [Site, "--domain-option-add 'shop.test/admin basic-auth=users'"],
        [$"{Users};domain.option=/up no-basic-auth", "--domain-option-rm '/up no-basic-auth'"],
        [Site, "--domain-forward-auth http://shop_other:80/ --domain-forward-auth-header-add X-User"],
        [Site, "--domain-allow-ip-add 10.1.0.0/16"],
        [$"{Site};domain.allow-ip=10.0.0.0/8", "--label-add swarmnet.domain.allow-ip=10.1.0.0/16"],
        ["", "--allow-from-add shop_other"],
    ];

    private ManifestCluster _cluster = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _cluster = await ManifestCluster.StartAsync();
        await _cluster.Host.Proposer.ProposeAsync(new Transaction { Format = Transaction.CurrentFormat }, default);
        _cluster.Host.Client.DefaultRequestHeaders.UserAgent.ParseAdd("Docker-Client/28.0.0");
        foreach (var name in (string[])["users", "admins"])
            await _cluster.OkAsync($"secret create {name} -", "ann:$apr1$Zz2rCqKF$0h1uWmvXyD3y6Yt0cVq3r/\n");
    }

    [TearDown]
    public async Task StopAsync() => await _cluster.DisposeAsync();

    [TestCaseSource(nameof(Narrowings))]
    public async Task A_rename_is_refused_until_the_named_command_removes_the_rule(string labels, string flags)
    {
        await DeployAndUpdateAsync(labels, flags);
        var renamed = File("frontend", labels, image: "web:2");
        await _cluster.RefusedAsync(Conflict, "stack diff --prune --resolve-image never -c - shop", renamed);
        await RunCommandInAsync(await _cluster.RefusedAsync(Conflict, Deploy, renamed));
        await _cluster.OkAsync(Deploy, renamed);
    }

    [TestCaseSource(nameof(Narrowings))]
    public async Task Docker_is_refused_until_the_named_command_removes_the_rule(string labels, string flags)
    {
        await DeployAndUpdateAsync(labels, flags);
        await DockerAsync(200, options: null); // service scale
        await DockerAsync(409, labels, DockerCommand);
        await RunCommandInAsync((await DockerAsync(409, labels)).Message);
        await DockerAsync(200, labels);
    }

    [TestCase("frontend", "domain=shop.test/app", "")]
    [TestCase("frontend", "domain=*.test.example,shop.test", "")]
    [TestCase("web", "", Site)]
    [TestCase("web", "domain=old.test", Site)]
    public async Task Another_service_cannot_take_the_protected_requests(string name, string labels, string other)
    {
        await DeployAndUpdateAsync(Site, Login);
        Assert.That(
            await _cluster.RefusedAsync(Conflict, Deploy, File(name, labels, other, image: "new:1")),
            Does.Contain("would take over from shop_web"));
    }

    [Test]
    public async Task A_new_service_with_another_host_is_a_rename_only_if_it_runs_the_same_program()
    {
        await DeployAndUpdateAsync(Site, Login);
        Assert.That(
            await _cluster.RefusedAsync(Conflict, Deploy, File("frontend", "domain=other.test", image: "web:2")),
            Does.Contain("would take over from shop_web"));
        await _cluster.OkAsync(Deploy, File("frontend", "domain=other.test", image: "blog:1"));
    }

    [Test]
    public async Task A_rollback_of_a_rename_is_refused_too()
    {
        await _cluster.OkAsync(Deploy, File("frontend", Site));
        await _cluster.Host.CompleteDeploymentsAsync();
        await DeployAndUpdateAsync(Site, Login);
        var refusal = await _cluster.RunAsync("stack rollback -d --to 1 shop");
        Assert.That(refusal.ExitCode, Is.EqualTo(Conflict), refusal.Error);
        await RunCommandInAsync(refusal.Error);
        await _cluster.OkAsync("stack rollback -d --to 1 shop");
    }

    [TestCase(Site, Login, "frontend", Users, Description = "the files have the rule")]
    [TestCase(Site, Login, "frontend", $"{Site};domain.option=/ no-basic-auth", Description = "they exempt the site")]
    [TestCase(Users, "--domain-compress", "frontend", Site, Description = "they remove their own rule")]
    [TestCase(Users, "--label-rm swarmnet.domain.basic-auth", "frontend", Site, Description = "nothing was narrowed")]
    [TestCase(Site, Login, "web", "", Description = "they remove the domain")]
    [TestCase("domain=shop.test,admin.test", "--domain-option-add 'admin.test basic-auth=users'", "frontend", Site)]
    public async Task A_deployment_that_exposes_nothing_against_the_files_is_accepted(
        string before, string flags, string name, string labels)
    {
        await DeployAndUpdateAsync(before, flags);
        await _cluster.OkAsync(Deploy, File(name, labels));
    }

    [Test]
    public async Task A_list_of_callers_blocks_neither_a_moving_domain_nor_the_removal_of_its_service()
    {
        await DeployAndUpdateAsync(Site, "--allow-from-add shop_other");
        await _cluster.OkAsync(Deploy, File("web", "", other: Site));
        await _cluster.OkAsync(Deploy, File("cache", "", other: Site, image: "cache:1"));
    }

    [Test]
    public async Task Either_client_removes_a_rule_from_the_files_that_set_it(
        [Values] bool dockerAdds, [Values] bool dockerRemoves, [Values] bool hasManualRule)
    {
        // Docker's files must repeat a command's rule.
        var (rest, flags) = hasManualRule ? (";allow-from=shop_other", "--allow-from-add shop_other") : ("", "");
        await DeployAndUpdateAsync(Site, flags);
        await (dockerAdds ? DockerAsync(200, Users + rest) : (Task)_cluster.OkAsync(Deploy, File("web", Users)));
        Assert.That(StoredLabels, Does.ContainKey("swarmnet.domain.basic-auth"));
        await (dockerRemoves ? DockerAsync(200, Site + rest) : (Task)_cluster.OkAsync(Deploy, File("web", Site)));
        Assert.That(StoredLabels, Does.Not.ContainKey("swarmnet.domain.basic-auth"));
        await DockerAsync(hasManualRule ? 409 : 200, Site);
    }

    [Test]
    public async Task Docker_removes_the_domain_or_the_service([Values] bool removesService)
    {
        await DeployAndUpdateAsync(Site, Login);
        if (removesService)
            TestUsers.Expect(200, await _cluster.Host.SendAsync("DELETE", "/services/shop_web"));
        else
            await DockerAsync(200, "");
    }

    [TestCaseSource(nameof(Narrowings))]
    public async Task A_rename_by_Docker_is_refused_until_swarmnet_deploys_it(string labels, string flags)
    {
        await DeployAndUpdateAsync(labels, flags);
        await DockerRemoveAsync("web");
        var refusal = await DockerCreateAsync(409, "frontend", labels, "web:2");
        Assert.That(refusal.Message, Does.Contain("from shop_web").And.EndWith("swarmnet stack deploy -c FILE shop"));
        await _cluster.OkAsync(Deploy, File("frontend", labels, image: "web:2"));
        await DockerRemoveAsync("frontend");
        await DockerCreateAsync(201, "web", labels);
    }

    [TestCaseSource(nameof(Narrowings))]
    public async Task Docker_renames_a_service_with_the_labels_that_the_refusal_lists(string labels, string flags)
    {
        await DeployAndUpdateAsync(labels, flags);
        await DockerRemoveAsync("web");
        var listed = Regex.Matches((await DockerCreateAsync(409, "frontend", labels)).Message, @"\n  swarmnet\.(.*)");
        await DockerCreateAsync(
            201, "frontend", string.Join(';', listed.Select(one => one.Groups[1].Value).Append(labels.Split(';')[0])));
        await DockerRemoveAsync("frontend");
        await DockerCreateAsync(201, "web", labels); // the rule has passed to the files
    }

    [Test]
    public async Task Docker_moves_a_domain_only_with_its_rule(
        [Values("shop_other", "shop_web")] string taker, [Values(Site, "domain=shop.test/app")] string labels)
    {
        await DeployAndUpdateAsync(Site, Login);
        await DockerAsync(200, "");
        await DockerAsync(409, labels, name: taker);
        await DockerAsync(200, $"{labels};domain.basic-auth=users", name: taker);
    }

    [Test]
    public async Task Docker_cannot_add_the_domain_before_it_is_released(
        [Values(Site, "domain=shop.test/app")] string labels)
    {
        await DeployAndUpdateAsync(Site, Login);
        await DockerCreateAsync(409, "frontend", labels);
        await DockerAsync(409, labels, name: "shop_other");
    }

    [Test]
    public async Task Each_released_domain_stays_protected_until_it_is_taken()
    {
        await DeployAndUpdateAsync("domain=shop.test,admin.test", Login);
        await DockerRemoveAsync("web");
        await DockerCreateAsync(201, "frontend", Users);
        await DockerCreateAsync(409, "admin", "domain=admin.test", "admin:1");
    }

    [Test]
    public async Task The_rules_outlive_their_stack_until_a_swarmnet_command_takes_the_domain()
    {
        await DeployAndUpdateAsync(Site, Login);
        await _cluster.Host.CompleteDeploymentsAsync();
        await DockerRemoveAsync("other");
        await DockerRemoveAsync("web");
        TestUsers.Expect(204, await _cluster.Host.SendAsync("DELETE", "/networks/shop_default"));
        Assert.That((await DockerCreateAsync(409, "web", Site)).Message, Does.Contain("shop_web would return without"));
        await DockerCreateAsync(409, "web", Site, "blog:1", stack: "blog");
        await _cluster.OkAsync("service create -d --no-resolve-image --name wiki --domain shop.test wiki");
        await DockerRemoveAsync("wiki", prefix: "");
        await DockerCreateAsync(201, "web", Site, "blog:1", stack: "blog");
    }

    [TestCase(409, Site, Login, "domain=new.test", "web:2", "shop", Description = "the same program")]
    [TestCase(201, Site, Login, "domain=new.test", "blog:1", "shop", Description = "another program")]
    [TestCase(201, Site, Login, "domain=new.test", "web:1", "blog", Description = "another stack")]
    [TestCase(201, Users, "--domain-compress", Site, "web:1", "shop", Description = "the files remove their rule")]
    public async Task After_a_removal_Docker_is_refused_only_the_successor(
        int status, string before, string flags, string labels, string image, string stack)
    {
        await DeployAndUpdateAsync(before, flags);
        await DockerRemoveAsync("web");
        await DockerCreateAsync(status, "frontend", labels, image, stack);
    }

    [Test]
    public async Task A_namespace_keeps_only_its_newest_records()
    {
        await DeployAndUpdateAsync(Site, Login);
        await _cluster.Host.ApplyAsync(Earlier("oldest"));
        await _cluster.Host.ApplyAsync(
            [.. Enumerable.Range(1, ReleasedRuleRecords.MaxPerNamespace - 1).Select(number => Earlier($"{number}"))]);
        await DockerRemoveAsync("web");
        Assert.That(
            ReleasedRuleRecords.In(_cluster.State, "").Select(record => record.ServiceName).ToList(),
            Has.Count.EqualTo(ReleasedRuleRecords.MaxPerNamespace).And.Contain("shop_web").And.Not.Contain("oldest"));

        static Change Earlier(string name) =>
            Change.Create(new ReleasedRules { Id = name, ServiceName = name, Program = 1 });
    }

    [Test]
    public async Task A_removal_with_swarmnet_drops_the_rules()
    {
        await DeployAndUpdateAsync(Site, Login);
        await _cluster.OkAsync("service rm shop_web");
        await DockerCreateAsync(201, "web", Site);
    }

    [Test]
    public async Task Docker_cannot_roll_a_rule_back_but_swarmnet_can()
    {
        await DeployAndUpdateAsync(Site, Login);
        await DockerAsync(409, options: null, "&rollback=previous");
        await _cluster.OkAsync("service rollback -d shop_web");
        Assert.That(StoredLabels, Does.Not.ContainKey("swarmnet.domain.basic-auth"));
    }

    [Test]
    public async Task A_deployment_keeps_a_rule_from_docker_service_update()
    {
        await _cluster.OkAsync(Deploy, File("web", Site));
        await DockerAsync(200, Users, DockerCommand);
        await _cluster.OkAsync(Deploy, File("web", Site));
        Assert.That(StoredLabels, Does.ContainKey("swarmnet.domain.basic-auth"));
    }

    [Test]
    public async Task The_named_command_works_after_a_command_has_removed_a_domain()
    {
        const string Two = "domain=shop.test,admin.test;domain.option=admin.test basic-auth=admins";
        await DeployAndUpdateAsync(Two, $"{Login} --domain-rm admin.test --domain-option-rm 'admin.test basic-auth'");
        await RunCommandInAsync((await DockerAsync(409, Two)).Message);
        await DockerAsync(200, Two);
    }

    private IReadOnlyDictionary<string, string> StoredLabels => _cluster.Service("shop_web").Spec.Labels;

    private static IEnumerable<string> LabelsOf(string labels) =>
        labels.Split(';', StringSplitOptions.RemoveEmptyEntries).Select(label => $"swarmnet.{label}");

    private static string File(string name, string labels, string other = "", string image = "web:1")
    {
        return $"services:\n  {name}: {Service(image, labels)}\n  other: {Service("other:1", other)}\n";

        static string Service(string image, string labels) =>
            $$"""{image: '{{image}}', deploy: {labels: [{{string.Join(", ", LabelsOf(labels).Select(label => $"'{label}'"))}}]} }""";
    }

    private async Task DeployAndUpdateAsync(string labels, string flags)
    {
        await _cluster.OkAsync(Deploy, File("web", labels));
        await _cluster.OkAsync($"service update -d {flags} shop_web");
    }

    private Task<string> RunCommandInAsync(string refusal) =>
        _cluster.OkAsync($"{Regex.Match(refusal, "first remove them: swarmnet (.*)").Groups[1].Value} --detach");

    private static JsonObject LabelsIn(string stack, string options) =>
        new(LabelsOf(options).Append($"com.docker.stack.namespace={stack}")
            .Select(label => label.Split('=', 2)).Select(pair => KeyValuePair.Create(pair[0], (JsonNode?)pair[1])));

    private async Task DockerRemoveAsync(string name, string prefix = "shop_") =>
        TestUsers.Expect(200, await _cluster.Host.SendAsync("DELETE", $"/services/{prefix}{name}"));

    private async Task<Answer> DockerCreateAsync(
        int status, string name, string options, string image = "web:1", string stack = "shop")
    {
        var template = new JsonObject { ["ContainerSpec"] = new JsonObject { ["Image"] = image } };
        if (_cluster.State.NetworkNamed($"{stack}_default") is { } network)
            template["Networks"] = new JsonArray(new JsonObject { ["Target"] = network.Key });
        var spec = new JsonObject
        {
            ["Name"] = $"{stack}_{name}", ["Labels"] = LabelsIn(stack, options), ["TaskTemplate"] = template,
        };
        return TestUsers.Expect(status, await _cluster.Host.PostAsync("/services/create", spec.ToJsonString()));
    }

    /// <summary>Sends the stored spec as Docker's client does.</summary>
    /// <param name="options">replace the labels; null keeps them</param>
    private async Task<Answer> DockerAsync(int status, string? options, string query = "", string name = "shop_web")
    {
        var service = (await _cluster.Host.GetAsync($"/services/{name}")).Json;
        var spec = service["Spec"]!;
        if (options is not null)
            spec["Labels"] = LabelsIn("shop", options);
        return TestUsers.Expect(status, await _cluster.Host.PostAsync(
            $"/services/{name}/update?version={service["Version"]!["Index"]}{query}", spec.ToJsonString()));
    }
}
