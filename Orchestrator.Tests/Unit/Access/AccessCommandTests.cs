using System.Formats.Tar;
using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Access;

/// <summary>The commands for users, roles and namespaces against the real API.</summary>
public sealed class AccessCommandTests
{
    private ApiHost _host = null!;
    private DirectoryInfo _directory = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _host = await ApiHost.StartManagerAsync();
        _directory = Directory.CreateTempSubdirectory("swarmnet-access-");
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        _directory.Delete(recursive: true);
    }

    [Test]
    public async Task User_create_writes_a_private_context_file_and_creates_nothing_if_it_cannot()
    {
        var path = Path.Combine(_directory.FullName, "dev.context");
        Assert.That(await OutAsync($"user create dev --role deployer -o {path}"), Is.EqualTo($"{path}\n"));
        Assert.That(File.GetUnixFileMode(path), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
        await TarFile.ExtractToDirectoryAsync(path, _directory.FullName, overwriteFiles: false);
        Assert.That(await File.ReadAllTextAsync(Path.Combine(_directory.FullName, "tls/docker/ca.pem")), Is.EqualTo(await OutAsync("access ca")));

        Assert.That((await RunAsync($"user create other --role admin -o {path}")).ExitCode, Is.EqualTo(ExitCode.Conflict));
        Assert.That(await OutAsync("user ls --format {{.Name}}/{{.Roles}}/{{.Credentials}}"), Is.EqualTo("dev/deployer:default/1\n"));
    }

    [Test]
    public async Task Can_i_follows_changes_to_roles_and_users()
    {
        await OutAsync("role create releaser --from viewer --allow update,rollback:service --remove read:log");
        var user = new TestUser(_host, (await OutAsync("user create ci --role releaser --token")).Trim());
        Assert.That(await RunAsync("can-i --user ci update service"), Is.EqualTo(new CliOutcome(0, "yes\n", "")));
        Assert.That(await RunAsync("can-i --user ci read log"), Is.EqualTo(new CliOutcome(1, "no\n", "")));
        Assert.That((await RunAsync("can-i read logs")).Error, Does.Contain("'logs' is not a kind"));
        await OutAsync("role update --allow *:secret releaser");
        Assert.That(await OutAsync("can-i --user ci --list"), Does.Match("secret +read, create, update, delete, rollback\n"));
        await OutAsync("user update --role-rm releaser --role-add viewer ci");
        Assert.That(await OutAsync("role rm releaser"), Is.EqualTo("releaser\n"));
        TestUsers.Expect(200, await user.GetAsync("/services"));
        await OutAsync("user revoke --all ci");
        TestUsers.Expect(401, await user.GetAsync("/services"));
    }

    [Test]
    public async Task Namespace_ls_shows_usage_and_quota()
    {
        await _host.CreateServiceAsync("web", replicas: 3);
        await OutAsync("namespace create --quota-cpu 1.5 --quota-memory 1g --quota-ports 0 blue");
        await OutAsync("namespace update --quota-cpu none --quota-tasks 10 blue");
        Assert.That(await OutAsync("namespace ls --format {{.Name}},{{.CPU}},{{.Memory}},{{.Tasks}},{{.Ports}}"),
            Is.EqualTo("default,0,0MiB,3,0\nblue,0,0MiB/1024MiB,0/10,0/0\n"));
    }

    private Task<CliOutcome> RunAsync(string line) =>
        CliRun.RunAsync(["-H", _host.Address.Replace("http", "tcp", StringComparison.Ordinal), .. line.Split(' ')]);

    private async Task<string> OutAsync(string line)
    {
        var outcome = await RunAsync(line);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Out;
    }
}
