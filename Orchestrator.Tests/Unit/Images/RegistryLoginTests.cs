using System.Text;
using System.Text.Json.Nodes;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Credentials;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Images;

/// <summary>login and logout, with docker's config.json and its credential helpers.</summary>
[NonParallelizable]
public sealed class RegistryLoginTests
{
    private const string Path = "/etc/docker-of-ann/config.json";

    private readonly Dictionary<string, string> kept = [];
    private FakeDaemon daemon = null!;
    private string? config;

    [SetUp]
    public async Task StartAsync()
    {
        daemon = (await FakeDaemon.StartAsync()).On("POST /auth", """{"Status":"Login Succeeded","IdentityToken":""}""");
        config = null;
        kept.Clear();
    }

    [TearDown]
    public async Task StopAsync() => await daemon.DisposeAsync();

    [Test]
    public async Task A_login_is_checked_and_kept_where_docker_finds_it()
    {
        config = """{"auths":{"old.example.com":{"auth":"eDp5"}},"proxies":{"default":{"httpProxy":"http://p"}},"detachKeys":"ctrl-e"}""";
        var outcome = await RunAsync("se:cret\n", "login", "-u", "ann", "--password-stdin", "https://reg.example.com/v2/");
        Assert.That((outcome.ExitCode, outcome.Out), Is.EqualTo((0, "Login Succeeded\n")), outcome.Error);
        Assert.That(outcome.Error, Does.Contain($"stored unencrypted in {Path}").And.Not.Contain("se:cret"));
        Assert.That(daemon.Seen.Single().Body, Is.EqualTo(
            """{"username":"ann","password":"se:cret","serveraddress":"reg.example.com"}"""));
        var auth = Convert.ToBase64String(Encoding.UTF8.GetBytes("ann:se:cret"));
        Assert.That(JsonNode.DeepEquals(JsonNode.Parse(config!), JsonNode.Parse($$$"""
            {"auths":{"old.example.com":{"auth":"eDp5"},"reg.example.com":{"auth":"{{{auth}}}"}},
             "proxies":{"default":{"httpProxy":"http://p"}},"detachKeys":"ctrl-e"}
            """)), Is.True, config);
        Assert.That(config, Does.StartWith("{\n\t\"auths\""));
    }

    [Test]
    public async Task A_refused_login_keeps_nothing()
    {
        await using var other = (await FakeDaemon.StartAsync()).On("POST /auth", """{"message":"no"}""", 401);
        var outcome = await RunAsync("secret", ["-H", other.Address, "login", "-u", "ann", "--password-stdin"]);
        Assert.That((outcome.ExitCode, outcome.Error), Is.EqualTo((1, "Error: no\n  Nothing was stored.\n")));
        Assert.That(config, Is.Null);
    }

    [Test]
    public async Task Credentials_are_stored_in_the_configured_credential_helper()
    {
        config = """{"credsStore":"vault","credHelpers":{"own.example.com":"own"}}""";
        Assert.That((await RunAsync("secret", "login", "-u", "ann", "--password-stdin", "reg.example.com")).Error, Is.Empty);
        Assert.That((await RunAsync("hub", "login", "-u", "bob", "--password-stdin")).Error, Is.Empty);
        Assert.That((await RunAsync("mine", "login", "-u", "cat", "--password-stdin", "own.example.com")).Error, Is.Empty);
        Assert.That(kept.Keys, Is.EquivalentTo(new[]
        {
            "vault reg.example.com", "vault https://index.docker.io/v1/", "own own.example.com",
        }));
        Assert.That(config, Does.Not.Contain("secret").And.Not.Contain("\"auth\":"));

        var found = await new CredentialStore(Environment("")).FindAsync("docker.io", default);
        Assert.That((found!.User, found.Password), Is.EqualTo(("bob", "hub")));
        Assert.That(await new CredentialStore(Environment("")).FindAsync("none.example.com", default), Is.Null);

        Assert.That((await RunAsync("", "logout")).Out, Is.EqualTo("Removed the credentials for docker.io\n"));
        Assert.That((await RunAsync("", "logout")).Out, Is.EqualTo("Not logged in to docker.io\n"));
        Assert.That(kept, Has.Count.EqualTo(2));
    }

    [TestCase("logout reg.example.com")]
    [TestCase("service create -d --with-registry-auth --no-resolve-image reg.example.com/web")]
    public async Task A_failing_helper_shows_its_error(string line)
    {
        config = """{"credsStore":"locked"}""";
        var outcome = await RunAsync("", line.Split(' '));
        Assert.That(outcome.ExitCode, Is.EqualTo(1));
        Assert.That(outcome.Error, Does.Contain("docker-credential-locked get failed: the keychain is locked"));
        Assert.That(daemon.Seen, Is.Empty);
    }

    [Test]
    public async Task A_failing_helper_does_not_affect_a_service_without_credentials()
    {
        config = """{"credsStore":"locked"}""";
        daemon.On("POST /services/create", """{"ID":"s1"}""", 201);
        var outcome = await RunAsync("", "service", "create", "-d", "--no-resolve-image", "nginx");
        Assert.That((outcome.ExitCode, outcome.Error), Is.EqualTo((0, "")));
    }

    [Test]
    public async Task A_helpers_identity_token_is_distinguished_from_a_password()
    {
        config = """{"credsStore":"vault"}""";
        kept["vault reg.example.com"] = """{"ServerURL":"reg.example.com","Username":"<token>","Secret":"t0k"}""";
        var found = await new CredentialStore(Environment("")).FindAsync("reg.example.com", default);
        Assert.That((found!.User, found.Password, found.IdentityToken), Is.EqualTo(((string?)null, (string?)null, "t0k")));
    }

    [Test]
    public async Task Logout_removes_credentials_stored_under_a_URL()
    {
        config = """{"auths":{"https://reg.example.com/v1/":{"auth":"YTpi"},"other.example.com":{"auth":"YTpi"}}}""";
        Assert.That((await RunAsync("", "logout", "reg.example.com")).Out, Is.EqualTo("Removed the credentials for reg.example.com\n"));
        Assert.That(JsonNode.Parse(config!)!.ToJsonString(), Is.EqualTo("""{"auths":{"other.example.com":{"auth":"YTpi"}}}"""));
    }

    [TestCase("secret", "login --password-stdin", null, "a username is required")]
    [TestCase("", "login -u ann --password-stdin", null, "a password is required")]
    [TestCase("", "login -u ann", null, "a password is required")]
    [TestCase("secret", "login -u ann --password-stdin a?b", null, "is not a valid registry")]
    [TestCase("secret", "login -u ann --password-stdin", "[1]", "is not a JSON object")]
    [TestCase("secret", "login -u ann --password-stdin", "{", "is not a JSON object")]
    public async Task An_invalid_login_is_rejected_before_any_request(string input, string args, string? file, string expected)
    {
        config = file;
        var outcome = await RunAsync(input, args.Split(' '));
        Assert.That(outcome.ExitCode, Is.Not.Zero);
        Assert.That(outcome.Error, Does.Contain(expected));
        Assert.That(daemon.Seen, Is.Empty);
    }

    [Test]
    public async Task A_real_credential_helper_gets_its_request_on_stdin()
    {
        var directory = Directory.CreateTempSubdirectory("swarmnet-helper-");
        var path = System.Environment.GetEnvironmentVariable("PATH");
        try
        {
            var program = System.IO.Path.Combine(directory.FullName, "docker-credential-swarmnettest");
            await File.WriteAllTextAsync(program, "#!/bin/sh\nread -r line || :\necho \"$1 $line\"\nexit 3\n");
            File.SetUnixFileMode(program, UnixFileMode.UserRead | UnixFileMode.UserExecute);
            System.Environment.SetEnvironmentVariable("PATH", $"{directory.FullName}:{path}");
            var answer = await CredentialHelper.RunAsync("swarmnettest", "get", "reg.example.com", TimeProvider.System, default);
            Assert.That(answer, Is.EqualTo(new ProgramOutcome(3, "get reg.example.com")));
            var missing = await Assert.ThrowsAsync<CliException>(
                () => CredentialHelper.RunAsync("swarmnetmissing", "get", "x", TimeProvider.System, default));
            Assert.That(missing!.Message, Does.StartWith("cannot run docker-credential-swarmnetmissing"));
        }
        finally
        {
            System.Environment.SetEnvironmentVariable("PATH", path);
            directory.Delete(recursive: true);
        }
    }

    [Test]
    public void The_file_is_owner_only_and_a_symlink_to_it_is_preserved()
    {
        var directory = Directory.CreateTempSubdirectory("swarmnet-secret-");
        try
        {
            var (real, link) = (System.IO.Path.Combine(directory.FullName, "real"), System.IO.Path.Combine(directory.FullName, "new", "link"));
            SecretFile.Write(real, "1"u8.ToArray());
            Directory.CreateDirectory(System.IO.Path.GetDirectoryName(link)!);
            File.CreateSymbolicLink(link, real);
            SecretFile.Write(link, "2"u8.ToArray());
            Assert.That(File.ReadAllText(real), Is.EqualTo("2"));
            Assert.That(new FileInfo(link).LinkTarget, Is.EqualTo(real));
            Assert.That(File.GetUnixFileMode(real), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserWrite));
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private Task<CliOutcome> RunAsync(string input, params string[] args) =>
        CliRun.RunAsync(context => Environment(input, context), args[0] == "-H" ? args : ["-H", daemon.Address, .. args]);

    private CliContext Environment(string input, CliContext? context = null) =>
        (context ?? new CliContext { Out = TextWriter.Null, Error = TextWriter.Null }) with
        {
            Variable = name => name == "DOCKER_CONFIG" ? "/etc/docker-of-ann" : null,
            ReadFile = path => path == Path && config is not null ? Encoding.UTF8.GetBytes(config) : throw new FileNotFoundException(path),
            WriteSecretFile = (path, content) => config = path == Path ? Encoding.UTF8.GetString(content) : throw new IOException(path),
            OpenInput = () => new MemoryStream(Encoding.UTF8.GetBytes(input)),
            RunHelper = (name, action, text, _) => Task.FromResult(FakeHelper(name, action, text)),
        };

    private ProgramOutcome FakeHelper(string name, string action, string text)
    {
        if (action == "store")
            kept[$"{name} {(string)JsonNode.Parse(text)!["ServerURL"]!}"] = text;
        var key = $"{name} {text}";
        return action switch
        {
            _ when name == "locked" => new ProgramOutcome(1, "the keychain is locked"),
            "get" when !kept.ContainsKey(key) => new ProgramOutcome(1, "credentials not found in native keychain"),
            "get" => new ProgramOutcome(0, kept[key]),
            "erase" => new ProgramOutcome(kept.Remove(key) ? 0 : 1, ""),
            _ => new ProgramOutcome(0, ""),
        };
    }
}
