using System.Text.Json.Nodes;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Contexts;
using Orchestrator.Client.Transport;
using Orchestrator.Contracts;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Support.Contexts;

namespace Orchestrator.Tests.Unit.Contexts;

internal sealed class ContextCommandsTests
{
    private const string Roles = "/swarmnet/v1/roles";

    private static readonly string Ca = ApiAuthority.Create(TimeProvider.System.GetUtcNow()).CaCertificate;

    private static byte[] Archive => ContextArchive.Write(new IssuedCredentialDto
    {
        User = "dev", Hosts = ["tcp://127.0.0.1:1", "tcp://[::1]:2"], CaCertificate = Ca, Token = "swarmnet_hidden",
    });

    [Test]
    public async Task An_imported_context_is_private_and_shows_no_secret()
    {
        using var home = new UserHome();
        await File.WriteAllBytesAsync(Path.Combine(home.Root, "dev.tar"), Archive);
        await home.SucceedAsync("context", "import", "prod", "dev.tar");
        Assert.That(File.GetUnixFileMode(home.FileOf("prod")), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
        Assert.That(await home.SucceedAsync("context", "ls"), Does.Contain("tcp://127.0.0.1:1,tcp://[::1]:2").And.Not.Contain("hidden"));
        Assert.That(await home.SucceedAsync("context", "inspect", "prod"), Does.Contain("BEGIN CERTIFICATE").And.Not.Contain("hidden"));

        await home.SucceedAsync("context", "update", "prod", "--namespace", "blue");
        Assert.That((await home.RunAsync("context", "import", "prod", "dev.tar")).ExitCode, Is.EqualTo(ExitCode.Conflict));
        await home.SucceedAsync("context", "import", "--force", "prod", "dev.tar");
        Assert.That(await home.SucceedAsync("context", "inspect", "-f", "{{.Namespace}}", "prod"), Is.EqualTo("blue"));
        await home.SucceedAsync("context", "update", "prod", "--namespace", "");
        Assert.That(await home.SucceedAsync("context", "inspect", "-f", "{{.Namespace}}", "prod"), Is.Empty);
        foreach (var line in "leave --force|swarm leave --force|rotate-key|unlock|node demote self".Split('|'))
            Assert.That((await home.RunAsync(["--context", "prod", .. line.Split(' ')])).Error, Does.Contain("acts on one host"), line);
        var restore = await home.RunAsync("--context", "prod", "volume", "restore", "data");
        Assert.That(restore.ExitCode, Is.EqualTo(ExitCode.Unreachable), restore.Error);
    }

    [TestCase(true, "swarmnet --context prod -H tcp://m3:2376 leave --force")]
    [TestCase(false, "swarmnet leave --force")]
    public void A_hint_to_leave_selects_the_host_only_if_it_is_about_that_host(bool isAboutHost, string expected)
    {
        var flags = GlobalOptions.Read(["--context", "prod", "--host", "tcp://m3:2376"]).HintFlags;
        Assert.That(new CommandHints(flags, isAboutHost).Apply("swarmnet leave --force"), Is.EqualTo(expected));
    }

    [TestCase("the join token expired: `swarmnet join-token --for 1h worker` on a manager prints a new one", false)]
    [TestCase("it may have been rotated: `swarmnet join-token worker` (or manager) on a manager shows the current one", false)]
    [TestCase("run the command that swarmnet join-token worker prints on a manager", false)]
    [TestCase("Add more managers soon: swarmnet join-token manager", true)]
    public void A_hint_to_get_a_join_token_on_a_manager_does_not_select_the_joining_host(string text, bool selectsHost) =>
        Assert.That(new CommandHints(" -H tcp://new:2376", true).Apply(text).Contains("-H"), Is.EqualTo(selectsHost));

    [Test]
    public async Task Several_contexts_get_the_same_content_from_a_file_that_can_be_read_only_once()
    {
        using var home = new UserHome();
        await home.SucceedAsync("context", "create", "a", "--host", $"unix://{home.Root}/none.sock");
        var pipe = new Queue<byte[]>([[1], []]);
        var context = home.Apply(new CliContext { Out = TextWriter.Null, Error = TextWriter.Null }.WithHostPaths());
        context = context with { ReadFile = Read(context.ReadFile) };
        List<int> lengths = [];
        await MultiContextRun.RunAsync(["default", "a"], new GlobalOptions([]), context, (_, own) =>
        {
            lengths.Add(own.ReadFile("/dev/fd/63").Length);
            return Task.FromResult(0);
        });
        Assert.That(lengths, Is.EqualTo([1, 1]));

        Func<string, byte[]> Read(Func<string, byte[]> files) => path => path == "/dev/fd/63" ? pipe.Dequeue() : files(path);
    }

    [Test]
    public async Task A_damaged_current_context_is_an_error_that_the_context_commands_can_repair()
    {
        using var home = new UserHome();
        await home.SucceedAsync("context", "create", "a", "--host", $"unix://{home.Root}/none.sock");
        await home.SucceedAsync("context", "use", "a");
        await File.WriteAllTextAsync(home.FileOf("a"), "{");
        Assert.That((await home.RunAsync("role", "ls")).Error, Does.Contain($"cannot use {home.FileOf("a")}"));
        Assert.That(await home.SucceedAsync("context", "ls"), Does.Contain("Error: cannot use"));
        Assert.That((await home.RunAsync("context", "rm", "a")).ExitCode, Is.EqualTo(ExitCode.Conflict));
        await home.SucceedAsync("context", "rm", "--force", "a");
        Assert.That(await home.SucceedAsync("context", "show"), Is.EqualTo("default"));
    }

    [Test]
    public async Task Flags_come_before_the_environment_and_that_before_the_current_context()
    {
        using var home = new UserHome();
        await using var a = await DaemonAsync(home, "a");
        await using var b = await DaemonAsync(home, "b");
        await home.SucceedAsync("context", "use", "a");
        Assert.That(await RoleAsync(), Is.EqualTo("of-a"));
        home.Variables["SWARMNET_CONTEXT"] = "b";
        Assert.That(await RoleAsync(), Is.EqualTo("of-b"));
        Assert.That(await RoleAsync("-H", a.Address), Is.EqualTo("of-a"));
        home.Variables["SWARMNET_HOST"] = b.Address;
        Assert.That((await home.RunAsync("role", "ls")).Error, Does.Contain("both SWARMNET_CONTEXT and SWARMNET_HOST"));
        Assert.That(await RoleAsync("--context=a"), Is.EqualTo("of-a"));
        home.Variables.Remove("SWARMNET_CONTEXT");
        Assert.That(await RoleAsync(), Is.EqualTo("of-b"));

        Task<string> RoleAsync(params string[] flags) => home.SucceedAsync([.. flags, "role", "ls", "--format", "{{.Name}}"]);
    }

    [Test]
    public async Task The_namespace_comes_from_the_flag_the_environment_or_the_context()
    {
        using var home = new UserHome();
        await using var daemon = await DaemonAsync(home, "a");
        await home.SucceedAsync("context", "update", "a", "--namespace", "saved");
        await home.SucceedAsync("context", "use", "a");
        await home.RunAsync("role", "ls");
        home.Variables["SWARMNET_NAMESPACE"] = "variable";
        await home.RunAsync("role", "ls");
        await home.RunAsync("--namespace", "before", "role", "ls");
        await home.RunAsync("role", "ls", "--namespace=after");
        await home.RunAsync("__complete", "--", "role", "rm", "--namespace", "typed", "");
        Assert.That((await home.RunAsync("--namespace", "..", "role", "ls")).ExitCode, Is.EqualTo(ExitCode.Usage));
        Assert.That(daemon.Seen.Select(seen => seen.Path),
            Is.EqualTo("saved variable before after typed".Split(' ').Select(name => $"/ns/{name}{Roles}")));
    }

    [Test]
    public async Task A_suggested_command_keeps_the_context_and_namespace()
    {
        using var home = new UserHome();
        await using var daemon = await DaemonAsync(home, "a");
        daemon.On($"GET /ns/blue{Roles}", """{"message":"run swarmnet stack rm shop"}""", 409);
        Assert.That((await home.RunAsync("role", "ls", "--context", "a", "--namespace", "blue")).Error,
            Does.Contain("run swarmnet --context a --namespace blue stack rm shop"));
    }

    [TestCase("--context a role ls", "--context is not available here")]
    [TestCase("role ls --context a,b", "--context is not available here")]
    [TestCase("context ls", "contexts are not available here")]
    [TestCase("context login a", "contexts are not available here")]
    [TestCase("system dial-stdio", "needs its own process")]
    public async Task Commands_of_the_web_UI_cannot_use_contexts(string line, string message)
    {
        await using var daemon = await FakeDaemon.StartAsync();
        var outcome = await CliRun.RunAsync(context => context with { FixedAddress = ApiAddress.Parse(daemon.Address) }, line.Split(' '));
        Assert.That(outcome.Error, Does.Contain(message));
        Assert.That(daemon.Seen, Is.Empty);
    }

    [Test]
    public async Task A_token_is_neither_sent_without_TLS_nor_ignored()
    {
        using var home = new UserHome();
        using var port = new Tests.Support.Builders.ClosedPort();
        await using var daemon = await DaemonAsync(home, "a");
        home.Variables["SWARMNET_TOKEN"] = "hidden";
        Assert.That((await home.RunAsync("-H", $"tcp://{port.Address}", "role", "ls")).Error, Does.Contain("only sent over TLS"));
        Assert.That((await home.RunAsync("--context", "a", "role", "ls")).Error, Does.Contain("takes no credential").And.Not.Contain("hidden"));
        home.Input = "other";
        var outcome = await home.RunAsync("context", "create", "b", "--host", $"tcp://{port.Address}", "--token-file", "-");
        Assert.That(outcome.Error, Does.Contain("only sent over TLS"));
        Assert.That(daemon.Seen, Is.Empty);
    }

    [TestCase("../a")]
    [TestCase("a,b")]
    [TestCase("default")]
    public async Task An_unusable_name_is_refused(string name)
    {
        using var home = new UserHome();
        Assert.That((await home.RunAsync("context", "create", name, "--host", "/none.sock")).ExitCode, Is.EqualTo(ExitCode.Usage));
    }

    [Test]
    public async Task Several_contexts_share_one_table_and_label_their_JSON()
    {
        using var home = new UserHome();
        await using var a = await DaemonAsync(home, "a");
        await using var b = await DaemonAsync(home, "b");
        Assert.That(await home.RunAsync("--context", "a,b", "role", "ls"), Is.EqualTo(new CliOutcome(0, """
            CONTEXT   NAME      TYPE      PERMISSIONS
            a         of-a      custom    0
            b         of-b      custom    0

            """, "")));
        var lines = (await home.SucceedAsync("--context", "a,b", "role", "ls", "--format", "json")).Split('\n');
        Assert.That(string.Join(' ', lines.Select(line => JsonNode.Parse(line)!["Context"])), Is.EqualTo("a b"));
        a.On("GET /nodes/n", """{"ID":"1"}""");
        b.On("GET /nodes/n", """{"ID":"2"}""");
        Assert.That(await home.SucceedAsync("--context", "a,b", "node", "inspect", "n", "--format", "json"),
            Is.EqualTo("""[{"ID":"1","Context":"a"},{"ID":"2","Context":"b"}]"""));
    }

    [Test]
    public async Task A_change_in_several_contexts_reads_its_input_once_and_continues_after_a_failure()
    {
        using var home = new UserHome { Input = "data" };
        await using var a = await DaemonAsync(home, "a");
        await using var b = await DaemonAsync(home, "b");
        a.On("POST /configs/create", """{"message":"taken"}""", 409);
        b.On("POST /configs/create", """{"ID":"id-b"}""", 201);
        Assert.That((await home.RunAsync("--context", "b,typo", "config", "create", "c", "-")).ExitCode, Is.EqualTo(ExitCode.NotFound));
        Assert.That((await home.RunAsync("--context", "a,b", "exec", "web", "sh")).Error, Does.Contain("cannot run in several contexts"));
        Assert.That(b.Seen, Is.Empty);

        var outcome = await home.RunAsync("--context", "a,b", "config", "create", "c", "-");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((ExitCode.Conflict, "b: id-b\n")));
        Assert.That(outcome.Error, Does.StartWith("a: Error: taken").And.EndWith("a: failed with exit code 4\nb: ok\n"));
        Assert.That(b.Seen.Single().Body, Is.EqualTo(a.Seen.Single().Body).And.Contain("ZGF0YQ=="));
    }

    [Test]
    public void An_archive_may_end_after_its_last_file_as_those_of_docker_do()
    {
        var bytes = Archive.AsSpan().TrimEnd((byte)0).ToArray();
        Assert.That(ContextImport.Read(bytes).CaCertificate, Is.EqualTo($"{Ca}\n"));
        Assert.That(() => ContextImport.Read(bytes[..^1]), Throws.InstanceOf<FormatException>().With.Message.Contains("damaged"));
    }

    [Test]
    [Category("Slow")]
    public void A_damaged_archive_is_imported_or_refused_with_a_message()
    {
        var (random, archive, refused) = (new Random(1), Archive, 0);
        for (var round = 0; round < 1000; round++)
        {
            var bytes = archive[..(round % 4 == 0 ? random.Next(1, archive.Length) : archive.Length)];
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            try
            {
                ContextImport.Read(bytes);
            }
            catch (FormatException)
            {
                refused++;
            }
        }
        Assert.That(refused, Is.InRange(1, 999));
    }

    [TestCase("ssh://host", "-- host")]
    [TestCase("ssh://dev@corp@host:2222/", "-l dev@corp -p 2222 -- host")]
    [TestCase("ssh://[::1]:22", "-p 22 -- ::1")]
    public void An_ssh_address_becomes_arguments(string address, string arguments) => Assert.That(
        string.Join(' ', SshAddress.Parse(address).Arguments),
        Does.EndWith($"{arguments} swarmnet --host {ApiAddress.Default} system dial-stdio"));

    [TestCase("ssh://")]
    [TestCase("ssh://-oOption=1")]
    [TestCase("ssh://-l@host")]
    [TestCase("ssh://[-v]")]
    [TestCase("ssh://dev:hidden@host")]
    [TestCase("ssh://a b")]
    [TestCase("ssh://host:x")]
    [TestCase("ssh://host/a;b")]
    public void An_ssh_address_cannot_hold_options_or_shell_syntax(string address) =>
        Assert.That(() => ApiAddress.Parse(address), Throws.InstanceOf<FormatException>().With.Message.Not.Contains("hidden"));

    [Test]
    public void Any_accepted_ssh_address_survives_a_round_trip_and_has_a_plain_host()
    {
        var (random, accepted) = (new Random(1), 0);
        for (var round = 0; round < 3000; round++)
        {
            try
            {
                var address = SshAddress.Parse(SshAddress.Scheme + new string(random.GetItems("aa11-@:/[] ;$".AsSpan(), random.Next(8))));
                Assert.That(SshAddress.Parse(address.ToString()), Is.EqualTo(address));
                Assert.That(string.Join(' ', address.Arguments), Does.Match(@" -- [\w:][\w:-]* swarmnet --host [\w:/.-]+ system dial-stdio$"));
                accepted++;
            }
            catch (FormatException)
            {
                // Refused with a message.
            }
        }
        Assert.That(accepted, Is.Positive);
    }

    private static async Task<FakeDaemon> DaemonAsync(UserHome home, string name)
    {
        var daemon = (await FakeDaemon.StartAsync()).On($"GET {Roles}", $$"""[{"Name":"of-{{name}}"}]""");
        await home.SucceedAsync("context", "create", name, "--host", daemon.Address);
        return daemon;
    }
}
