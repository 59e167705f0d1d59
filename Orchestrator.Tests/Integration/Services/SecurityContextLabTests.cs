using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Secrets;
using Orchestrator.Tests.Integration.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Integration.Services;

/// <summary>Each setting takes effect on a real engine: a script fails without it and succeeds with it.</summary>
[Category("Lab")]
[NonParallelizable]
public sealed class SecurityContextLabTests : DockerLab
{
    [Test]
    public async Task A_seccomp_profile_forbids_a_system_call()
    {
        const string Profile = """{"defaultAction":"SCMP_ACT_ALLOW","syscalls":[{"names":["mkdir","mkdirat"],"action":"SCMP_ACT_ERRNO"}]}""";
        await AssertEffectAsync("mkdir /made 2>&1 | grep -q 'not permitted'", task => task with
        {
            Container = task.Container with { Profiles = new() { Seccomp = SeccompMode.Custom, SeccompProfile = Profile } },
        });
    }

    [Test]
    public Task A_device_is_mapped() => AssertEffectAsync("test -c /dev/zeros && head -c 1 /dev/zeros",
        task => task with { Privileges = new() { Devices = [HostDeviceMapping.Parse("/dev/zero:/dev/zeros:r")!] } });

    [Test]
    public Task Host_pid_shows_the_engine() => AssertEffectAsync("grep -q dockerd /proc/[0-9]*/comm",
        task => task with { Privileges = new() { HostPid = true } });

    [Test]
    public Task A_privileged_task_can_mount() => AssertEffectAsync("mkdir /m && mount -t tmpfs none /m",
        task => task with { Privileges = new() { Privileged = true } });

    [Test]
    public async Task A_restricted_task_is_refused_an_existing_volume_that_binds_a_directory()
    {
        var options = StringMap.Empty.Add("type", "none").Add("o", "bind").Add("device", "/etc");
        var plain = new Mount { Type = MountType.Volume, Source = "hidden", Target = "/v", ReadOnly = true };
        RuntimeTask Mounting(Mount mount) => Next(RuntimeTasks.Shell("true") with { Mounts = [mount] });
        await Engine.PrepareAsync(Mounting(plain with { Volume = new() { NoCopy = true, Driver = new() { Name = "local", Options = options } } }), default);

        var restricted = new TaskPrivileges { Restrictions = HostRestrictions.NoHostVolumes };
        var failure = await Failing.Of(() => Engine.PrepareAsync(Mounting(plain) with { Privileges = restricted }, default));
        Assert.That(failure.Message, Does.Contain("use host-mount"));
        Assert.That(await ExitCodeAsync(Mounting(plain with { Source = "ordinary" }) with { Privileges = restricted }), Is.Zero);
    }

    [Test]
    public async Task A_container_without_root_sees_its_renewed_token()
    {
        var scratch = Directory.CreateTempSubdirectory("swarmnet-test-");
        try
        {
            var store = new TaskFileStore(Path.Combine(scratch.FullName, "memory"));
            TaskTokenSet Tokens(string token) => new() { Tokens = StringMap.Empty.Add(Assignments.Id(1).Value, token) };
            store.Apply(Tokens("first"));
            var folder = store.PrepareAccount(
                Assignments.Of() with { ServiceLabels = StringMap.Empty.Add(ServiceOptions.ServiceAccount.Label, "bot") }, isMounted: true);
            var spec = RuntimeTasks.Shell("until grep -q second $SWARMNET_TOKEN_FILE; do sleep 0.1; done") with { User = "1234" };
            var id = await StartAsync(Next(spec) with { Privileges = new() { ServiceAccount = folder } });
            store.Apply(Tokens("second"));
            Assert.That((await WaitForAsync(id, seen => seen.State == ContainerState.Exited)).ExitCode, Is.Zero);
        }
        finally
        {
            scratch.Delete(recursive: true);
        }
    }

    private async Task AssertEffectAsync(string script, Func<RuntimeTask, RuntimeTask> configure)
    {
        Assert.That(await ExitCodeAsync(Next(script)), Is.GreaterThan(0), "without the setting");
        Assert.That(await ExitCodeAsync(configure(Next(script))), Is.Zero, "with the setting");
    }

    private async Task<int?> ExitCodeAsync(RuntimeTask task) =>
        (await WaitForAsync(await StartAsync(task), seen => seen.State == ContainerState.Exited)).ExitCode;
}
