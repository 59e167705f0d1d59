using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Orchestrator.Control.Certificates;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Leader.Certificates.Lego;
using Orchestrator.Tests.Support.Certificates;
using Orchestrator.Tests.Support.Harness;
using static Orchestrator.Tests.Support.Certificates.CertificatePlane;

namespace Orchestrator.Tests.Unit.Certificates;

/// <summary>DNS-01 with a script in place of lego. <c>WildcardLabTests</c> runs the real program.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DnsDomainTests : IAsyncDisposable
{
    private const string Wildcard = "*.example.com";
    private const string Add = "certificate settings --acme-dns-add ";
    private const string Domain = "domain=example.com,provider=rfc2136,secret=dns";

    private readonly FakeTimeProvider _clock = new();
    private readonly DirectoryInfo _folder = System.IO.Directory.CreateTempSubdirectory("lego-test-");
    private FakeAcme _ca = null!;
    private CertificateRig _rig = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _clock.Set(TimeProvider.System.GetUtcNow() - _clock.GetUtcNow());
        _ca = new FakeAcme(_clock);
        _rig = new CertificateRig(await ApiHost.StartManagerAsync(), _clock, _ => _ca) { Lego = $"{_folder}/lego" };
        await _rig.Host.CreateNamespaceAsync("blue");
        await _rig.OutputAsync("secret create dns -", "# comment\r\nexport DNS_TOKEN='first/token'\r\n");
        await _rig.OutputAsync($"{Add}{Domain} --acme-directory {CertificatePlane.Directory}");
        _rig.Lead();
    }

    public async ValueTask DisposeAsync()
    {
        await _rig.DisposeAsync();
        _ca.Dispose();
        _folder.Delete(recursive: true);
    }

    [TestCase("dev", "^--server=.* run$")]
    [TestCase("5.3.1", "^run --server=")]
    public async Task Lego_gets_one_order_of_a_domain_at_a_time_and_no_secret_in_files_or_arguments(string version, string arguments)
    {
        await InstallAsync($"""echo "$DNS_TOKEN $(head -1 accounts/ca.test/swarmnet/keys/swarmnet.key)" >{_folder}/input""", version);
        await _rig.DeployAsync(Spec($"{Wildcard},example.com"));
        foreach (var (index, host) in new[] { Wildcard, "example.com" }.Index())
        {
            var run = await StartedAsync(index);
            Assert.That(_ca.Count("directory"), Is.EqualTo(index + 1));
            Assert.That(run[2], Does.Match(arguments).And.Not.Contain("token"));
            Assert.That(await File.ReadAllTextAsync($"{_folder}/input"), Does.StartWith("first/token -----BEGIN EC PRIVATE KEY"));
            Assert.That((await Programs.RunAsync("grep", "-rE", "PRIVATE|token", run[1])).ExitCode, Is.EqualTo(1));
            await IssueAsync(run[1], host);
            Assert.That(Path.Exists(run[1]), Is.False);
        }
        Assert.That((_ca.Count("new-account"), _ca.Count("new-order")), Is.EqualTo((1, 0)));
    }

    [Test]
    public async Task A_leader_that_resigns_ends_lego_and_the_next_one_starts_again()
    {
        await InstallAsync("");
        await _rig.DeployAsync(Spec(Wildcard));
        var first = await StartedAsync(0);
        await _rig.ResignAsync();
        Assert.That(new[] { $"/proc/{first[0]}", first[1] }.Where(Path.Exists), Is.Empty);
        _rig.Lead();
        await IssueAsync((await StartedAsync(1))[1], Wildcard);
    }

    [Test]
    public async Task Failures_are_explained_without_credentials_and_a_rotation_retries_at_once()
    {
        await _rig.DeployAsync(Spec(Wildcard));
        Assert.That((await _rig.FailedAsync(Wildcard, 0)).Error, Does.Contain("install a current release"));
        await InstallAsync("""echo "refused $DNS_KEY" >&2; exit 1""");
        await _rig.OutputAsync("secret update dns -", "DNS_KEY=second-long-key");
        var row = await _rig.UntilAsync(Wildcard, row => row.Failure!.Error.Contains("refused"), 0);
        Assert.That(row.Failure!.Error, Does.EndWith("exited with code 1: refused [DNS_KEY]"));
    }

    [Test]
    public async Task An_order_that_hangs_is_ended()
    {
        await InstallAsync("");
        await _rig.DeployAsync(Spec(Wildcard));
        await StartedAsync(0);
        _clock.Advance(LegoOrder.TimeLimit);
        Assert.That((await _rig.FailedAsync(Wildcard, 0)).Error, Is.EqualTo("lego did not complete the order within 30 minutes"));
    }

    [TestCase("A=admin", "no administrator", true)]
    [TestCase("A=admin1", "user admin1 is unknown", true)]
    [TestCase("A=x7", "bad key x7", true)]
    [TestCase("A=example.org:pw1,example.net:pw2", "bad token pw2", true)]
    [TestCase("A=example.org:pw1", "no zone example.org", false)]
    [TestCase("AWS_REGION=eu-west-1\nAWS_TTL=60\nA_PRIVATE=false", "false: no zone in eu-west-1 after 60 s", false)]
    public void An_error_with_a_short_credential_is_withheld_but_not_one_with_a_setting(string data, string error, bool isWithheld)
    {
        var expected = isWithheld ? "(output withheld: it could reveal a short secret)" : error;
        var secret = new Secret { Id = new FileId("id"), Name = "dns", Data = Encoding.UTF8.GetBytes(data) };
        Assert.That(new DnsCredentials(secret).Redact(error), Is.EqualTo(expected));
    }

    [Test]
    public void The_last_log_entry_is_redacted_and_yields_the_rate_limit()
    {
        var secret = new Secret { Id = new FileId("id"), Name = "dns", Data = Encoding.UTF8.GetBytes("A=x/y+z0123456\nB=host:0123456789abcdef") };
        const string log = "2030/01/01 00:00:00 [INFO] started\n2030/01/01 00:00:01 failed:\n\t/x%2Fy%2Bz0123456?key=other 0123456789abcdef "
            + "urn:ietf:params:acme:error:rateLimited :: retry after 2030-01-02 00:00:00 UTC\n";
        var error = LegoOutput.FailureOf(new ProgramOutcome(1, "", log), new DnsCredentials(secret), "host1", new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
        Assert.That(error.Message, Does.StartWith("lego on host1 exited with code 1: failed: /[A] [B] urn:"));
        Assert.That((error.IsRateLimit, error.RetryAfter), Is.EqualTo((true, TimeSpan.FromDays(1))));
    }

    [TestCase(Wildcard, "", null)]
    [TestCase(Wildcard, "blue", "namespace blue may not")]
    [TestCase("www.example.com", "blue", "namespace blue may not")]
    [TestCase("*.blue.example.com", "blue", null)]
    [TestCase("*.blue.example.com", "", "namespace default may not")]
    [TestCase("*.notblue.example.com", "blue", "namespace blue may not")]
    [TestCase("*.all.test", "blue", null)]
    [TestCase("*." + Public, "", "needs DNS-01")]
    public async Task The_most_specific_domain_decides_which_namespaces_get_certificates(string host, string space, string? refusal)
    {
        await _rig.OutputAsync($"{Add}domain=Blue.example.com.,provider=a,secret=default/dns --namespace blue");
        await _rig.OutputAsync($"{Add}domain=all.test,provider=a,secret=dns,namespace=*");
        foreach (var mode in new[] { "auto", "acme" })
            Assert.That(UserCertificates.Problem(_rig.Host.State, Spec(host, mode, space: space)), refusal is null ? Is.Null : Does.Contain(refusal));
    }

    [Test]
    public void Another_namespace_does_not_inherit_the_certificate([Values("auto", "acme", "internal")] string mode)
    {
        var plane = Create();
        plane.Apply(Change.Create(CertificateSources.SettingsOf(_rig.Host.State) with { Meta = new() }));
        var first = plane.Deploy(Spec(Wildcard));
        plane.Issue(plane.Plan().Orders.Single());
        plane.Undeploy(first);
        var second = plane.Deploy(Spec(Wildcard, mode, space: "blue"));
        Assert.That(plane.Plan().Orders, Is.Empty);
        Assert.That(plane.Served(second), Is.Null);
    }

    [Test]
    public async Task Only_an_administrator_changes_domains_and_their_secrets()
    {
        await _rig.Host.CreateRoleAsync("gateway", "*:gateway-settings");
        var user = await _rig.Host.CreateUserAsync("ops", "gateway:*", "operator:*");
        TestUsers.Expect(204, await user.PostAsync("/swarmnet/v1/acme", """{"Email":"a@example.com"}"""));
        TestUsers.Expect(403, await user.PostAsync("/swarmnet/v1/acme", """{"DNSRemove":["example.com"]}"""));
        var rotation = await user.PostAsync("/secrets/dns/versions", """{"Name":"dns","Data":"QT1i"}""");
        Assert.That(TestUsers.Expect(403, rotation).Message, Does.Contain("only an administrator"));
    }

    [TestCase("secret rm dns", "", "--acme-dns-rm example.com")]
    [TestCase("secret update dns -", "hidden", "line 1 is not NAME=VALUE")]
    [TestCase("secret update dns -", "A=b\nLEGO_SERVER=hidden", "line 2 sets")]
    [TestCase("certificate settings --acme-dns-rm example.com", "", "service web would lose")]
    [TestCase("certificate settings --acme-dns-rm example.org", "", "not found")]
    [TestCase(Add + Domain + ",namespace=blue", "", "add namespace=default")]
    [TestCase(Add + Domain + ",namespace=red", "", "namespace red not found")]
    [TestCase(Add + Domain + ",resolver=name", "", "invalid resolver")]
    [TestCase(Add + Domain + " --namespace blue", "", "secret create --namespace blue dns")]
    [TestCase(Add + "domain=*.example.com,provider=a,secret=dns", "", "includes its wildcards")]
    [TestCase(Add + "domain=example.com,provider=a,secret=A=hidden", "", "the name of a secret")]
    [TestCase(Add + "domain=example.com", "", "exactly one provider")]
    [Category("Slow")]
    public async Task A_change_that_would_break_orders_is_refused(string command, string input, string message)
    {
        await _rig.DeployAsync(Spec(Wildcard));
        Assert.That((await _rig.RunAsync(command, input)).Error, Does.Contain(message).And.Not.Contain("hidden"));
        Assert.That(await _rig.OutputAsync("certificate settings"), Does.Contain("domain=example.com,provider=rfc2136,secret=default/dns,namespace=default\n"));
    }

    /// <summary>After these commands, the script records its run and waits for the chain.</summary>
    private async Task InstallAsync(string commands, string version = "dev")
    {
        await File.WriteAllTextAsync($"{_folder}/runs", "");
        await File.WriteAllTextAsync($"{_folder}/script", $"""
            #!/bin/sh
            [ "$1" != --version ] || exec echo lego version {version}
            {commands}
            mkfifo chain
            echo "$$ $PWD $*" >>{_folder}/runs
            exec cat chain >host.crt
            """);
        // A file that this process has written can be busy, because other tests fork meanwhile.
        (await Programs.RunAsync("install", $"{_folder}/script", _rig.Lego)).Succeeded();
    }

    /// <returns>the process id, the folder and the arguments</returns>
    private async Task<string[]> StartedAsync(int index) =>
        (await Eventually.Get("a run of lego", () => File.ReadAllLinesAsync($"{_folder}/runs"), runs => runs.Length > index))[index].Split(' ', 3);

    private async Task IssueAsync(string folder, string host)
    {
        var request = CertificateRequest.LoadSigningRequestPem(await File.ReadAllTextAsync($"{folder}/request.pem"), HashAlgorithmName.SHA256);
        var chain = TestAuthority.Leaf(request.PublicKey, _clock.GetUtcNow(), _clock.GetUtcNow().AddDays(90), host);
        await File.WriteAllTextAsync($"{folder}/chain", chain);
        Assert.That((await _rig.IssuedAsync(host)).Chain, Is.EqualTo(chain));
    }
}
