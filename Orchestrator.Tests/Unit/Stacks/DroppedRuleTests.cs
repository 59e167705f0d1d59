using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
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

    /// <summary>Sends the stored spec as Docker's client does.</summary>
    /// <param name="options">replace the labels; null keeps them</param>
    private async Task<Answer> DockerAsync(int status, string? options, string query = "")
    {
        var service = (await _cluster.Host.GetAsync("/services/shop_web")).Json;
        var spec = service["Spec"]!;
        if (options is not null)
            spec["Labels"] = new JsonObject(LabelsOf(options).Append("com.docker.stack.namespace=shop")
                .Select(label => label.Split('=', 2)).Select(pair => KeyValuePair.Create(pair[0], (JsonNode?)pair[1])));
        return TestUsers.Expect(status, await _cluster.Host.PostAsync(
            $"/services/shop_web/update?version={service["Version"]!["Index"]}{query}", spec.ToJsonString()));
    }
}
