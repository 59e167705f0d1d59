using Orchestrator.Core.Options;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Secrets;
using Orchestrator.NodeAgent.Tasks;
using Orchestrator.Tests.Support.Runtime.Processes;

namespace Orchestrator.Tests.Unit.Tasks;

public sealed class PrivilegePolicyTests
{
    private string _scratch = "";

    private string Memory => Path.Combine(_scratch, "memory");

    [SetUp]
    public void SetUp() => _scratch = Directory.CreateTempSubdirectory("swarmnet-test-").FullName;

    [TearDown]
    public void TearDown() => Directory.Delete(_scratch, recursive: true);

    [TestCase("privileged", "true", "privileged")]
    [TestCase("devices", "/dev/fuse", "devices")]
    [TestCase("pid", "host", "host-pid")]
    public async Task The_agent_rejects_host_access_that_its_settings_do_not_allow(string option, string value, string setting)
    {
        await using var rig = await new WorkerRig().StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, With(option, value)));
        await rig.UntilAsync(1, TaskState.Rejected);
        Assert.That(rig.StatusOf(1)!.Error, Does.Contain($"--allow-host-access {setting}"));
        Assert.That(rig.Runtime.Prepared, Is.Empty);

        var allowing = rig.Context with { Options = rig.Context.Options with { AllowedHostAccess = HostAccessSetting.Parse(setting) } };
        Assert.That(PrivilegePolicy.Grant(allowing, With(option, value)) is { Privileged: true } or { HostPid: true } or { Devices: [_] });
    }

    [Test]
    public void An_unknown_setting_is_refused() => Assert.Throws<FormatException>(() => HostAccessSetting.Parse("devices,all"));

    [Test]
    public async Task The_process_runtime_refuses_restricted_tasks_and_the_security_context()
    {
        await using var processes = new ProcessHost();
        await using var rig = await new WorkerRig().StartAsync();
        var agent = rig.Context with { Runtime = processes.Runtime };
        var restricted = Assignments.Of() with { Restrictions = HostRestrictions.NoProcessRuntime };
        Assert.That(Assert.Throws<RuntimeException>(() => PrivilegePolicy.Grant(agent, restricted))!.Message, Does.Contain("use process-runtime"));

        var task = ProcessHost.Shell("true");
        RuntimeTask Profiled(SecurityProfiles profiles) => task with { Container = task.Container with { Profiles = profiles } };
        RuntimeTask Granted(string option, string value) => task with { Privileges = PrivilegePolicy.Grant(agent, With(option, value)) };
        RuntimeTask[] unsupported =
        [
            Granted("privileged", "true"), Granted("devices", "/dev/fuse"), Granted("pid", "host"), Granted("apparmor-profile", "strict"),
            Granted("container-runtime", "runsc"),
            Profiled(new() { Seccomp = SeccompMode.Default }), Profiled(new() { AppArmor = AppArmorMode.Default }), Profiled(new() { SeLinux = new() }),
        ];
        foreach (var one in unsupported)
            Assert.That((await Assert.ThrowsAsync<RuntimeException>(() => processes.Runtime.PrepareAsync(one, default)))!.Message,
                Does.StartWith("the process runtime cannot give a task"));
    }

    [Test]
    public async Task A_task_waits_for_its_token_which_is_then_renewed_in_place_and_removed_at_the_end()
    {
        await using var rig = await new WorkerRig(memory: Memory).StartAsync();
        rig.Worker.Apply(Assignments.Complete(1, With("service-account", "bot")));
        await Eventually.True("the task waits", () => rig.Failed.Any(text => text.Contains("token of service account bot", StringComparison.Ordinal)));
        rig.Worker.Apply(Tokens("first"));
        await rig.UntilAsync(1, TaskState.Running);
        var folder = rig.Runtime.Prepared[Assignments.Id(1)].Privileges.ServiceAccount!;
        Assert.That(Read(folder), Is.EqualTo("ca.pem=CA hosts=tcp://a:1\ntcp://b:1\n namespace=default token=first"));
        Assert.That(File.GetUnixFileMode(folder.Path), Is.EqualTo((UnixFileMode)0b111_000_000));

        var restarted = new TaskFileStore(Memory);
        restarted.RemoveAllExcept([Assignments.Id(1)]);
        Assert.That(restarted.Apply(Tokens("second")), Is.Null);
        Assert.That(Read(folder), Does.EndWith("token=second"));

        rig.Runtime.Exit(Assignments.Id(1), 0);
        await rig.AdvanceUntilAsync(1, TaskState.Complete, TimeSpan.FromMilliseconds(100));
        await Eventually.True("the files are removed", () => !Directory.Exists(Memory));
    }

    [Test]
    public void The_token_of_a_process_stays_private_to_its_user_after_a_renewal()
    {
        var store = new TaskFileStore(Memory);
        store.Apply(Tokens("first"));
        var folder = store.PrepareAccount(With("service-account", "bot"), isMounted: false)!;
        folder.SetOwner(65534);
        store.Apply(Tokens("second"));
        Assert.That(Read(folder), Does.EndWith("token=second"));
        Assert.That(File.GetUnixFileMode($"{folder.FilesPath}/token"), Is.EqualTo(UnixFileMode.UserRead));
    }

    private static Assignment With(string option, string value) =>
        Assignments.Of() with { ServiceLabels = StringMap.Empty.Add($"swarmnet.{option}", value) };

    private static TaskTokenSet Tokens(string token) =>
        new() { Tokens = StringMap.Empty.Add(Assignments.Id(1).Value, token), CaCertificate = "CA", Hosts = ["tcp://a:1", "tcp://b:1"] };

    private static string Read(ServiceAccountFolder folder) => string.Join(' ',
        Directory.GetFiles(folder.FilesPath).Order(StringComparer.Ordinal).Select(path => $"{Path.GetFileName(path)}={File.ReadAllText(path)}"));
}
