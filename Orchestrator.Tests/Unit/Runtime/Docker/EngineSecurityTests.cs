using Orchestrator.Core.Names;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

public sealed class EngineSecurityTests
{
    private static readonly Version Api = new(1, 41);

    [Test]
    public void Profiles_become_security_options()
    {
        static string Options(SecurityProfiles? profiles, string appArmor = "") => string.Join(' ', ContainerMapper.Map(
            RuntimeTasks.Task("t1", new ContainerSpec { Image = "x", Profiles = profiles }) with { Privileges = new() { AppArmorProfile = appArmor } },
            Api).HostConfig!.SecurityOpt ?? []);
        Assert.That(Options(new() { Seccomp = SeccompMode.Default, AppArmor = AppArmorMode.Default }), Is.Empty);
        Assert.That(Options(new() { Seccomp = SeccompMode.Unconfined, AppArmor = AppArmorMode.Disabled, SeLinux = new() { Disable = true } }),
            Is.EqualTo("seccomp=unconfined apparmor=unconfined label=disable"));
        Assert.That(Options(new() { SeLinux = new() { User = "u", Role = "r", Type = "t", Level = "s0:c1" } }, "strict"),
            Is.EqualTo("apparmor=strict label=user:u label=role:r label=type:t label=level:s0:c1"));
    }

    [Test]
    public void The_image_of_a_restricted_task_cannot_name_networks_to_join() => Assert.That(
        ContainerMapper.Map(RuntimeTasks.Task("t1") with { Privileges = new() { Restrictions = HostRestrictions.NoHostVolumes } }, Api).Labels![LabelNames.PendingNetworks],
        Is.EqualTo("{}"));

    [TestCase("""{"Driver":"local","Options":null}""", "data", true)]
    [TestCase("""{"Driver":"local","Options":{"type":"ext4","device":"/dev/sda1"}}""", "data", false)]
    [TestCase("""{"Driver":"plugin"}""", "data", false)]
    [TestCase("""{"Driver":"local"}""", "../etc", false)]
    public async Task A_restricted_task_mounts_only_plain_volumes(string volume, string name, bool isAllowed)
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Json(volume));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var spec = new ContainerSpec { Image = "x", Mounts = [new Mount { Type = MountType.Volume, Source = name, Target = "/v" }] };
        var task = RuntimeTasks.Task("t1", spec) with { Privileges = new() { Restrictions = HostRestrictions.NoHostVolumes } };
        var failure = await Record(() => runtime.PrepareAsync(task, default));
        Assert.That(failure.Contains("use host-mount", StringComparison.Ordinal), Is.EqualTo(!isAllowed), failure);
        Assert.That(engine.Requests.Any(request => request.Contains("containers/create", StringComparison.Ordinal)), Is.EqualTo(isAllowed));
    }

    [Test]
    public async Task A_restricted_sidecar_shares_only_plain_volumes([Values] bool isPlain, [Values] bool sharesVolumes)
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Json(
            isPlain ? """{"Driver":"local"}""" : """{"Driver":"local","Options":{"o":"bind","device":"/srv"}}"""));
        using var client = engine.Client();
        var task = RuntimeTasks.Task("t1") with { Privileges = new() { Restrictions = HostRestrictions.NoHostVolumes } };
        var source = new SharedContainer(
            new Dependency("db") { Network = true, Volumes = sharesVolumes }, "c1", [new() { Type = "volume", Name = "data" }]);
        var failure = await Record(() => EngineSecurity.RequireSafeVolumesAsync(client, task, [source], default));
        Assert.That(failure, sharesVolumes && !isPlain ? Does.Contain("volume data of db").And.Contain("use host-mount") : Is.Empty);
    }

    [TestCase("""["name=apparmor"]""", "the SELinux settings have no effect")]
    [TestCase("""["name=apparmor","name=selinux"]""", "")]
    public async Task Profiles_that_the_engine_ignores_get_a_notice(string supported, string expected)
    {
        await using var engine = await FakeEngine.StartAsync(context => context.Json($$"""{"Id":"c1","SecurityOptions":{{supported}} }"""));
        await using var runtime = RuntimeTasks.Runtime(engine.Client());
        var (spec, notice) = (new ContainerSpec { Image = "x", Profiles = new() { AppArmor = AppArmorMode.Default, SeLinux = new() { Type = "t" } } }, "");
        await runtime.PrepareAsync(RuntimeTasks.Task("t1", spec) with { Notify = text => notice = text }, default);
        Assert.That(notice.Split(':')[0], Is.EqualTo(expected));
    }

    private static async Task<string> Record(Func<Task> action)
    {
        try
        {
            await action();
            return "";
        }
        catch (RuntimeException e)
        {
            return e.Message;
        }
    }
}
