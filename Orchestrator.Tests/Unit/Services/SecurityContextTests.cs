using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Builders;
using static Orchestrator.Tests.Support.Builders.TestUsers;
using static Orchestrator.Tests.Unit.Builders.PrivilegeRig;

namespace Orchestrator.Tests.Unit.Services;

public sealed class SecurityContextTests
{
    private const string Profile = "{\n\"defaultAction\": \"SCMP_ACT_ALLOW\"\n}";

    private ApiHost _host = null!;

    private ServiceSpec Stored => _host.State.ServiceNamed("app")!.Spec;

    [SetUp]
    public async Task SetUp() => _host = await ApiHost.StartManagerAsync();

    [TearDown]
    public async Task TearDown() => await _host.DisposeAsync();

    [Test]
    public async Task The_flags_set_show_and_remove_the_security_context()
    {
        await CreateAsync("--security-opt", "no-new-privileges", "--security-opt", "seccomp=windows.json", "--security-opt", "apparmor=strict",
            "--security-opt", "label=type:web_t", "--security-opt", "label:level:s0:c1,c2", "--device", "/dev/fuse", "--device", "/dev/sdb:/dev/data:r",
            "--pid", "host");
        Assert.That(Stored.Template.Container.Profiles, Is.EqualTo(new SecurityProfiles
        {
            Seccomp = SeccompMode.Custom, SeccompProfile = Profile, SeLinux = new() { Type = "web_t", Level = "s0:c1,c2" },
        }));
        Assert.That(Stored.Labels.Values, Is.EqualTo((string[])["strict", "/dev/fuse,/dev/sdb:/dev/data:r", "host"]));
        Assert.That((await RunAsync("service", "inspect", "--pretty", "app")).Out, Does.Match("Seccomp: +custom").And.Contain("/dev/fuse"));

        var updated = await RunAsync("service", "update", "-d", "--security-opt-rm", "seccomp", "--security-opt-rm", "label",
            "--security-opt-add", "apparmor=unconfined", "--device-rm", "/dev/data", "--pid", "private", "--privileged", "app");
        Assert.That(updated.Error, Does.Match("^Warning: .* no node allows privileged,devices: .*$"));
        Assert.That(Stored.Template.Container.Profiles, Is.EqualTo(new SecurityProfiles { AppArmor = AppArmorMode.Disabled }));
        Assert.That(Stored.Template.Container.NoNewPrivileges);
        Assert.That(Stored.Labels.Values, Is.EqualTo((string[])["/dev/fuse", "private", "true"]));
        Assert.That((await _host.GetAsync("/swarmnet/v1/services/app/revisions")).Body, Does.Contain("sha256:").And.Contain("swarmnet.privileged"));
    }

    [TestCase("--security-opt", "seccomp=missing.json", "cannot read the seccomp profile")]
    [TestCase("--security-opt", "seccomp=empty.json", "defaultAction")]
    [TestCase("--security-opt", "systempaths=unconfined", "expected no-new-privileges")]
    [TestCase("--security-opt", "label=colour:red", "expected label=disable")]
    [TestCase("--device", "/etc/passwd", "expected /dev/NAME")]
    [TestCase("--device", "/dev/../etc", "expected /dev/NAME")]
    [TestCase("--device", "/dev/sda:/dev/x:rr", "expected /dev/NAME")]
    public async Task A_bad_flag_is_named(string flag, string value, string message) =>
        Assert.That((await RunAsync("service", "create", "-d", flag, value, "app:1")).Error, Does.Contain(flag).And.Contain(message));

    [TestCase("""{"Seccomp":{"Mode":"strict"}}""", "", "Seccomp.Mode")]
    [TestCase("""{"Seccomp":{"Mode":"custom"}}""", "", "not valid JSON")]
    [TestCase("""{"Seccomp":{"Mode":"custom","Profile":"e30="}}""", "", "defaultAction")]
    [TestCase("""{"Seccomp":{"Mode":"custom","Profile":"/w=="}}""", "", "UTF-8")]
    [TestCase("""{"Seccomp":{"Mode":"default","Profile":"e30="}}""", "", "requires Mode custom")]
    [TestCase("""{"AppArmor":{"Mode":"strict"}}""", "", "AppArmor.Mode")]
    [TestCase("""{"SELinuxContext":{"Disable":true,"Type":"t"}}""", "", "Disable excludes")]
    [TestCase("""{"SELinuxContext":{"Type":"a b"}}""", "", "without spaces")]
    [TestCase("""{"Seccomp":{"Mode":"default"}}""", "privileged", "no seccomp profile")]
    [TestCase("""{"AppArmor":{"Mode":"default"}}""", "apparmor-profile", "mutually exclusive")]
    [TestCase("null", "devices", "comma-separated list")]
    public async Task Bad_privileges_are_refused(string privileges, string label, string message)
    {
        var spec = Spec("app", $"\"Privileges\":{privileges}", service: label.Length > 0 ? Label(label, "true") : "");
        Assert.That(Expect(400, await _host.PostAsync("/services/create", spec)).Message, Does.Contain(message));
    }

    [Test]
    public async Task The_context_survives_a_docker_clients_update([Values] bool isBeforeApi144)
    {
        await CreateAsync("--security-opt", "no-new-privileges", "--security-opt", "seccomp=windows.json", "--device", "/dev/fuse");
        Expect(200, await _host.EditAsync(null, "app", spec =>
        {
            Scale(spec);
            var sent = isBeforeApi144 ? new JsonObject() : spec.Container()["Privileges"]!.DeepClone();
            (sent["CredentialSpec"], sent["SELinuxContext"]) = (null, null);
            spec.Container()["Privileges"] = sent;
        }));
        Assert.That(_host.State.ServiceNamed("app")!.TemplateRevision, Is.EqualTo(1));

        Expect(200, await _host.EditAsync(null, "app", spec => spec.Container()["Privileges"] = new JsonObject()));
        Assert.That(Stored.Template.Container is { Profiles: null, NoNewPrivileges: false });
    }

    private async Task CreateAsync(params string[] flags)
    {
        var created = await RunAsync(["service", "create", "-d", "--no-resolve-image", "--name", "app", .. flags, "app:1"]);
        Assert.That(created.ExitCode, Is.Zero, created.Error);
    }

    private Task<CliOutcome> RunAsync(params string[] args) => CliRun.RunAsync(
        context => context with
        {
            ReadFile = path => path switch
            {
                "windows.json" => [0xFF, 0xFE, .. Encoding.Unicode.GetBytes(Profile.ReplaceLineEndings("\r\n"))],
                "empty.json" => "{}"u8.ToArray(),
                _ => throw new FileNotFoundException(path),
            },
        },
        ["-H", _host.Address.Replace("http", "tcp", StringComparison.Ordinal), .. args]);
}
