using System.Text;
using System.Text.RegularExpressions;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Unit.Deployments;
using Orchestrator.Tests.Unit.Kubernetes;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary>What a deployment or rollback keeps of the rotations and access rules that commands have set.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ManualChangeTests
{
    private const string Deploy = "stack deploy -d --resolve-image never -c - shop";
    private const string Login = "--domain-basic-auth users";
    private const string Users = "basic-auth=users";
    private const string Auth = "--domain-forward-auth http://shop_other:80/";

    private ManifestCluster _cluster = null!;

    private string Key => Encoding.UTF8.GetString(_cluster.State.In("").SecretNamed("shop_key")!.Data.Span);

    private string Rules => RulesOf("shop_web");

    [SetUp]
    public async Task StartAsync()
    {
        _cluster = await ManifestCluster.StartAsync();
        await _cluster.Host.Proposer.ProposeAsync(new Transaction { Format = Transaction.CurrentFormat }, default);
        foreach (var name in (string[])["users", "admins"])
            await _cluster.OkAsync($"secret create {name} -", "ann:$apr1$Zz2rCqKF$0h1uWmvXyD3y6Yt0cVq3r/\n");
    }

    [TearDown]
    public async Task StopAsync() => await _cluster.DisposeAsync();

    [TestCase("", Login, Users)]
    [TestCase(Users, "--domain-basic-auth admins", "basic-auth=admins")]
    [TestCase("", $"{Login} --domain-option-add '/up no-basic-auth'", $"{Users};option=/up no-basic-auth")]
    [TestCase("", $"{Login} --domain-unprotected-port-add 80", $"{Users};unprotected-port=80")]
    [TestCase("", "--domain-option-add '/admin basic-auth=users'", "option=/admin basic-auth=users")]
    [TestCase($"{Users};option=/up no-basic-auth", "--domain-option-rm '/up no-basic-auth'", Users)]
    [TestCase("option=/ no-basic-auth", "--domain-option-rm '/ no-basic-auth'", "")]
    [TestCase("", $"{Auth} --domain-forward-auth-header-add X-User", "forward-auth=http://shop_other:80/;forward-auth-header=X-User")]
    [TestCase("", "--domain-allow-ip-add 10.1.0.0/16", "allow-ip=10.1.0.0/16")]
    [TestCase("allow-ip=10.0.0.0/8", "--label-add swarmnet.domain.allow-ip=10.1.0.0/16", "allow-ip=10.1.0.0/16")]
    [TestCase("", "--allow-from-add shop_other", "allow-from=shop_other")]
    [TestCase("allow-from=shop_other", "--label-add swarmnet.allow-from=shop_other:80", "allow-from=shop_other:80")]
    [TestCase("allow-from=shop_other", "--allow-from-rm shop_other", "allow-from=none")]
    public async Task An_added_or_narrowed_rule_stays_until_the_printed_command_drops_it(string file, string flags, string kept)
    {
        await DeployAsync(file);
        await _cluster.OkAsync($"service update -d {flags} shop_web");
        Assert.That(await DeployAsync(file), Does.Contain("Nothing was changed").And.Not.Contain("up to date"));
        Assert.That(await DeployAsync(file, version: 2), Does.Not.Contain("require no login").And.Not.Contain("every client address"));
        Assert.That((await _cluster.RunAsync("stack rollback --dry-run --to 1 shop")).Out, Does.Contain("web:1").And.Not.Contain(": - "));
        Assert.That((await _cluster.RunAsync("stack rollback -d --to 1 shop")).Error, Does.Contain("kept the access rules"));
        Assert.That(_cluster.Service("shop_web").Spec.Template.Container.Image, Is.EqualTo("web:1"));
        var output = await DeployAsync(file, version: 3);
        Assert.That(Rules, Is.EqualTo(kept));

        await _cluster.OkAsync($"{CommandIn(output)} --detach");
        Assert.That(Rules, Is.EqualTo(file));
        Assert.That(await DeployAsync(file, version: 3), Does.Contain("up to date"));
    }

    [TestCase(Users, "--label-rm swarmnet.domain.basic-auth")]
    [TestCase(Users, "--domain-option-add '/up no-basic-auth'")]
    [TestCase("allow-ip=10.1.0.0/16", "--domain-allow-ip-add 10.2.0.0/16")]
    [TestCase("allow-from=shop_other:80", "--allow-from-add *:80")]
    [TestCase("", "--domain-compress --image web:hotfix")]
    public async Task A_weakened_rule_and_other_changes_are_reset(string file, string flags)
    {
        await DeployAsync(file);
        await _cluster.OkAsync($"service update -d {flags} shop_web");
        Assert.That((await _cluster.RunAsync("stack diff --resolve-image never -c - shop", File(file))).Out, Does.Contain("~ service shop_web"));
        Assert.That(await DeployAsync(file), Does.Not.Contain("kept"));
        Assert.That(Rules, Is.EqualTo(file));
    }

    [TestCase("", "--domain-allow-ip-add 10.1.0.0/16", "allow-ip=10.0.0.0/8", "allow-ip=10.0.0.0/8")]
    [TestCase(Users, "--domain-basic-auth admins", "", "")]
    [TestCase("", Login, "option=/up no-basic-auth", $"{Users};option=/up no-basic-auth")]
    [TestCase("", "--domain-option-add '/admin basic-auth=admins'", Users, $"{Users};option=/admin basic-auth=admins")]
    [TestCase("allow-ip=10.1.0.0/16,10.2.0.0/16", "--label-add swarmnet.domain.allow-ip=10.2.0.0/16,10.3.0.0/16", null, "allow-ip=10.2.0.0/16")]
    public async Task The_files_override_only_the_rules_that_they_change(string file, string flags, string? next, string expected)
    {
        await DeployAsync(file);
        await _cluster.OkAsync($"service update -d {flags} shop_web");
        await DeployAsync(next ?? file);
        Assert.That(Rules, Is.EqualTo(expected));
    }

    [Test]
    public async Task A_rule_for_one_host_follows_its_new_name()
    {
        await DeployAsync();
        await _cluster.OkAsync("service update -d --domain-option-add 'shop.test/admin basic-auth=users' shop_web");
        await _cluster.OkAsync(Deploy, File().Replace("shop.test", "store.test", StringComparison.Ordinal));
        Assert.That(Rules, Is.EqualTo("option=store.test/admin basic-auth=users"));
    }

    [Test]
    public async Task Manual_changes_outlive_the_history_and_deployments_of_single_services()
    {
        await DeployAndChangeAsync();
        for (var version = 2; version < 14; version++)
        {
            await _cluster.OkAsync(Deploy + (version % 3) switch { 0 => "", 1 => " web", _ => " other" }, File(version: version));
            await _cluster.Host.CompleteDeploymentsAsync();
        }
        Assert.That(await DeployAsync(), Does.Contain("kept secret shop_key"));
        Assert.That((Rules, Key), Is.EqualTo((Users, "fresh")));
    }

    [Test]
    public async Task Files_that_have_adopted_manual_changes_can_undo_them()
    {
        await DeployAndChangeAsync();
        Assert.That(await DeployAsync(Users, key: "fresh"), Does.Contain("up to date"));
        await DeployAsync();
        Assert.That((Rules, Key), Is.EqualTo(("", "leaked")));
    }

    [Test]
    public async Task A_rotation_stays_until_the_printed_command_drops_it([Values(1, 7)] int rotations)
    {
        await DeployAsync();
        for (var count = 1; count <= rotations; count++)
            await _cluster.OkAsync("secret update shop_key -", $"fresh{count}");
        await _cluster.OkAsync("stack rollback -d --to 1 shop");
        var output = await DeployAsync(version: 2);
        Assert.That(Key, Is.EqualTo($"fresh{rotations}"));
        Assert.That(_cluster.Service("shop_web").Spec.Template.Container.Secrets[0].Id, Is.EqualTo(_cluster.State.In("").SecretNamed("shop_key")!.Id));

        await _cluster.OkAsync(CommandIn(output));
        Assert.That(await DeployAsync(version: 2), Does.Contain("up to date"));
    }

    [Test]
    public async Task A_rollback_undoes_the_changes_of_the_files_and_the_next_deployment_repeats_them()
    {
        await DeployAsync(Users);
        await DeployAsync(key: "second");
        await _cluster.OkAsync("stack rollback -d --to 1 shop");
        Assert.That((Rules, Key), Is.EqualTo((Users, "leaked")));
        await DeployAsync(key: "second");
        Assert.That((Rules, Key), Is.EqualTo(("", "second")));
    }

    [Test]
    public async Task Changes_after_a_rollback_are_compared_with_the_last_files()
    {
        await DeployAsync();
        await DeployAsync("basic-auth=admins", key: "second");
        await _cluster.OkAsync("stack rollback -d --to 1 shop");
        await ChangeAsync();
        await DeployAsync("basic-auth=admins", key: "second");
        Assert.That((Rules, Key), Is.EqualTo((Users, "fresh")));
    }

    [Test]
    public async Task Manifests_keep_manual_changes([Values("stack deploy -d --resolve-image never -c - shop", "apply -f -")] string command)
    {
        var objects = ManifestCluster.Secret("app", "key: leaked")
            + ManifestCluster.Deployment("app", container: "envFrom: [{secretRef: {name: app}}]");
        await _cluster.OkAsync(command, objects);
        var service = _cluster.State.Services.Values.Single().Spec.Name;
        var name = _cluster.Service(service).Spec.Template.AllSecrets().Single().Name;
        await _cluster.OkAsync($"secret update {name} -", "fresh");
        await _cluster.OkAsync($"service update -d --allow-from-add none {service}");
        await _cluster.OkAsync(command, objects.Replace("app:1", "app:2", StringComparison.Ordinal));
        Assert.That(RulesOf(service), Does.Contain("allow-from=none"));
        Assert.That(_cluster.State.In("").SecretNamed(name)!.Data.ToArray(), Is.EqualTo("fresh"u8.ToArray()));
    }

    [Test]
    public async Task The_upgrade_finds_earlier_manual_changes_in_the_history()
    {
        await DeployAndChangeAsync();
        await _cluster.Host.ApplyAsync(
            Change.Update(_cluster.Service("shop_web") with { RuleBaseline = null }),
            Change.Update(_cluster.State.In("").SecretNamed("shop_key")! with { IsManual = false, DeployedDigest = "" }));
        var migration = OlderState.MigrationFrom(OlderState.OfVersion06, _cluster.State, DateTimeOffset.UnixEpoch);
        await _cluster.Host.ApplyAsync([.. migration.Changes]);
        await DeployAsync();
        Assert.That((Rules, Key), Is.EqualTo((Users, "fresh")));
    }

    private static string CommandIn(string output) => Regex.Match(output, "kept .*: swarmnet (.*)").Groups[1].Value;

    /// <param name="rules">as <see cref="Rules"/></param>
    private static string File(string rules = "", int version = 1, string key = "leaked")
    {
        var labels = rules.Split(';', StringSplitOptions.RemoveEmptyEntries)
            .Select(rule => $", 'swarmnet.{(rule.StartsWith("allow-from", StringComparison.Ordinal) ? "" : "domain.")}{rule}'");
        return $$"""
            services:
              web: {image: 'web:{{version}}', secrets: [key], deploy: {labels: [swarmnet.domain=shop.test{{string.Concat(labels)}}]} }
              other: {image: 'other:{{version}}'}
            secrets: {key: {file: ./{{key}} } }
            """;
    }

    private string RulesOf(string service) => string.Join(';', _cluster.Service(service).Spec.Labels
        .Where(label => Regex.IsMatch(label.Key, @"^swarmnet\.(domain\.|allow-from)"))
        .Select(label => $"{label.Key.Split('.')[^1]}={label.Value}"));

    /// <returns>standard error</returns>
    [TestCase("", "")]
    [TestCase("--domain-allow-ip-add 10.1.0.0/16", "allow-ip=10.1.0.0/16;")]
    public async Task A_password_file_that_returns_with_the_rollback_of_a_service_is_not_kept(string flags, string kept)
    {
        await DeployAsync(Users);
        await _cluster.OkAsync($"service update -d {flags} shop_web");
        await DeployAsync("basic-auth=admins", version: 2);
        await _cluster.OkAsync("service rollback -d shop_web");
        Assert.That(Rules, Is.EqualTo(kept + Users));
        await DeployAsync("basic-auth=admins", version: 3);
        Assert.That(Rules, Is.EqualTo($"{kept}basic-auth=admins"));
    }

    private async Task<string> DeployAsync(string rules = "", int version = 1, string key = "leaked")
    {
        _cluster.Files[key] = key;
        var outcome = await _cluster.RunAsync(Deploy, File(rules, version, key));
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Error;
    }

    private async Task DeployAndChangeAsync()
    {
        await DeployAsync();
        await ChangeAsync();
    }

    private async Task ChangeAsync()
    {
        await _cluster.OkAsync($"service update -d {Login} shop_web");
        await _cluster.OkAsync("secret update shop_key -", "fresh");
    }
}
