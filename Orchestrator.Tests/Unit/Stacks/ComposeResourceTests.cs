using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;
using Orchestrator.Tests.Unit.Kubernetes;
using static Orchestrator.Tests.Unit.Access.IsolationRig;

namespace Orchestrator.Tests.Unit.Stacks;

/// <summary><c>memswap_limit</c>, <c>cpu_shares</c> and <c>mem_reservation</c>, from the file to the engine.</summary>
public sealed class ComposeResourceTests
{
    private const string Keys = "mem_limit: 512m, memswap_limit: 512m, cpu_shares: 256, mem_reservation: 64m";
    private const string Applied = "swap 536870912, shares 256, reservation 67108864";
    private const string None = "swap 0, shares 0, reservation 0";
    private const string Reserved = "deploy: { resources: { reservations: { memory: 64m } } }";
    private const string Update = "service update -d --no-resolve-image shop_web";

    private ManifestCluster _cluster = null!;

    private Service Web => _cluster.Service("shop_web");

    [SetUp]
    public async Task SetUp() => _cluster = await StartClusterAsync();

    [TearDown]
    public async Task TearDown() => await _cluster.DisposeAsync();

    [TestCase(Keys, "", Applied)]
    [TestCase("mem_limit: 512m, memswap_limit: -1", "", "swap -1, shares 0, reservation 0")]
    [TestCase("memswap_limit: 0, cpu_shares: 0, mem_reservation: 0", "", None)]
    [TestCase("cpu_shares: 1, mem_reservation: 4m", "", "swap 0, shares 2, reservation 6291456")]
    [TestCase(Reserved, "", None)]
    [TestCase(Reserved, "x-swarmnet-semantics: compose", "swap 0, shares 0, reservation 67108864")]
    public async Task The_keys_reach_the_engine(string keys, string semantics, string expected)
    {
        await _cluster.OkAsync(Deploy, Compose(keys, semantics));
        Assert.That(EngineSettingsOf(Web.Spec), Is.EqualTo(expected));
    }

    [Test]
    public async Task Each_container_of_a_pod_has_its_own_settings()
    {
        await _cluster.OkAsync(Deploy, Compose(
            $"{Keys} }}, side: {{ image: 'side:1', cpu_shares: 8, x-swarmnet-pod: {{ of: web, kind: sidecar }}"));
        Assert.That(Web.Spec.ContainerViews().Select(EngineSettingsOf), Is.EqualTo([Applied, "swap 0, shares 8, reservation 0"]));
    }

    [Test]
    public async Task An_update_keeps_the_settings_and_a_change_replaces_the_tasks()
    {
        await _cluster.OkAsync(Deploy, Compose(Keys));
        await _cluster.OkAsync($"{Update} --label-add a=b");
        Assert.That((EngineSettingsOf(Web.Spec), Web.TemplateRevision), Is.EqualTo((Applied, 1)));
        await _cluster.OkAsync(Deploy, Compose(Keys.Replace("256", "128", StringComparison.Ordinal)));
        Assert.That(Web.TemplateRevision, Is.EqualTo(3));
    }

    [Test]
    public async Task A_memory_limit_above_the_total_is_refused()
    {
        await _cluster.OkAsync(Deploy, Compose(Keys));
        Assert.That(await _cluster.RefusedAsync(1, $"{Update} --limit-memory 1g", ""), Does.Contain("--memswap-limit"));
        await _cluster.OkAsync($"{Update} --limit-memory 1g --memswap-limit 1g");
        Assert.That(ResourceOptions.MemoryAndSwap.Of(Web.Spec), Is.EqualTo(1 << 30));
    }

    [TestCase("memswap_limit: 1g"), TestCase("memswap_limit: 1g, mem_limit: 2g")]
    public async Task A_total_that_the_engine_would_refuse_is_still_ignored(string keys)
    {
        var outcome = await _cluster.RunAsync(Deploy, Compose(keys));
        Assert.That(outcome.Error, Does.Contain("memswap_limit: has no effect"));
        Assert.That(EngineSettingsOf(Web.Spec), Is.EqualTo(None));
    }

    [Test]
    public async Task An_older_service_keeps_its_tasks_until_the_user_changes_it([Values("command", "user", "shares")] string change)
    {
        await _cluster.OkAsync(Deploy, Compose($"mem_limit: 512m, {Reserved}"));
        await _cluster.Host.MakeOlderAsync(Web);

        var warning = (await _cluster.RunAsync(Deploy, Compose(Keys))).Error.Split('\n').Single(line => line.Contains("run: swarmnet "));
        await _cluster.OkAsync(Deploy, Compose(Keys));
        Assert.That((Web.Revision, Web.TemplateRevision), Is.EqualTo((2, 1)));

        await (change switch
        {
            "command" => _cluster.OkAsync($"{warning.Split("run: swarmnet ")[1]} -d"),
            "user" => _cluster.OkAsync(Deploy, Compose($"{Keys}, user: ann")),
            _ => _cluster.OkAsync(Deploy, Compose(Keys.Replace("256", "2560", StringComparison.Ordinal))),
        });
        Assert.That(EngineSettingsOf(Web.Spec), Does.StartWith("swap 536870912, shares 256").And.EndWith("reservation 67108864"));
    }

    [Test]
    public async Task An_older_service_gets_a_key_that_is_added_after_its_first_deployment()
    {
        await _cluster.OkAsync(Deploy, Compose());
        await _cluster.Host.MakeOlderAsync(Web);
        await _cluster.OkAsync(Deploy, Compose("user: ann"));
        await _cluster.OkAsync(Deploy, Compose("user: ann, cpu_shares: 8"));
        Assert.That(EngineSettingsOf(Web.Spec), Is.EqualTo("swap 0, shares 8, reservation 0"));
    }

    private static string EngineSettingsOf(ServiceSpec spec)
    {
        var task = RuntimeTasks.Task("t1") with { Tuning = ResourceTuning.Of(spec.Labels, spec.Template.Resources) };
        var host = ContainerMapper.Map(task, new Version(1, 44)).HostConfig!;
        return $"swap {host.MemorySwap}, shares {host.CPUShares}, reservation {host.MemoryReservation}";
    }
}
