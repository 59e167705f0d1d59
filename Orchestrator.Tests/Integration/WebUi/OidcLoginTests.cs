using System.Diagnostics;
using System.Text.Json.Nodes;
using Microsoft.Playwright;
using Orchestrator.Client.CommandLine;
using Orchestrator.Tests.Integration.Contexts;
using Orchestrator.Tests.Support.Contexts;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.WebUi;

/// <summary>Logins with a real daemon, browser and provider (npm's <c>oidc-provider</c>). The user X is in the group Xs.</summary>
internal sealed class OidcLoginTests
{
    private PageBrowser? _browser;
    private Process? _provider;
    private DaemonProcess? _daemon;
    private UserHome _home = null!;
    private string _issuer = "";
    private string _ca = "";

    private DaemonProcess Daemon => _daemon!;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        if (!File.Exists(Path.Combine(Programs.RepositoryRoot, "artifacts/oidc-provider/installed.json")))
            Assert.Ignore("needs scripts/testing/oidc-provider/install.sh");
        _browser = await PageBrowser.StartAsync();
        var script = Path.Combine(Programs.RepositoryRoot, "scripts/testing/oidc-provider/provider.mjs");
        _provider = Process.Start(new ProcessStartInfo("node", [script])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true,
        })!;
        _daemon = await DaemonProcess.StartAsync(new DaemonSetup { MoreArguments = ["--host", "tls://127.0.0.1:0", "--ui-addr", "127.0.0.1:0"] });
        await Daemon.InitAsync();
        _issuer = (await LineAsync(_provider.StandardOutput, "issuer ")).Split(' ')[1];
        var secret = Path.Combine(Daemon.Scratch, "secret");
        await File.WriteAllTextAsync(secret, "a secret: with+signs\n");
        (await Daemon.SwarmnetAsync("identity-provider", "create", "sso", "--issuer", _issuer, "--client-id", "swarmnet",
            "--client-secret-file", secret, "--user-claim", "email", "--group", "developers=deployer")).Succeeded();
        (await Daemon.SwarmnetAsync("identity-provider", "create", "ci", "--issuer", _issuer, "--audience", "prod",
            "--rule", "repository=acme/shop,ref=refs/heads/main,role=deployer")).Succeeded();
        _ca = (await Daemon.SwarmnetAsync("access", "ca")).Succeeded();
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        _provider?.Kill();
        _provider?.Dispose();
        if (_daemon is not null)
            await _daemon.DisposeAsync();
        if (_browser is not null)
            await _browser.DisposeAsync();
    }

    [SetUp]
    public async Task CreateContextAsync()
    {
        _home = new UserHome();
        await _home.SucceedAsync(
            "context", "create", "prod", "--host", $"tcp://{await RemoteAccessTests.TlsAddressAsync(Daemon)}", "--ca-cert", _home.Write("ca.pem", _ca));
        await _home.SucceedAsync("context", "use", "prod");
    }

    [TearDown]
    public async Task CloseAsync()
    {
        _home.Dispose();
        await _browser!.CloseAllAsync();
    }

    [Test]
    public async Task The_CLI_logs_in_with_a_browser_and_concurrent_commands_renew_the_token_once()
    {
        Assert.That((await _home.RunAsync("service", "ls")).Error, Does.Contain("swarmnet context login prod"));
        await LogInWithCliAsync([], page => LogInAsync(page, "developer"));
        Assert.That(await _home.SucceedAsync("whoami"), Does.Contain("sso:developer@example.com").And.Contain("deployer:default"));

        var first = await ExpireAsync();
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => _home.SucceedAsync("service", "ls")));
        Assert.That(await ExpireAsync(), Is.Not.EqualTo(first));
        await _home.SucceedAsync("service", "ls");

        await ExpireAsync(refreshToken: first);
        Assert.That((await _home.RunAsync("service", "ls")).Error, Does.Contain("login of context prod has expired"));
        await _home.SucceedAsync("context", "logout");
        Assert.That(await File.ReadAllTextAsync(_home.FileOf("prod")), Does.Not.Contain("Token"));
    }

    [Test]
    public async Task The_CLI_logs_in_with_a_device_code()
    {
        await LogInWithCliAsync(["--device"], async page =>
        {
            await page.GetByRole(AriaRole.Button, new() { Name = "Confirm" }).ClickAsync();
            await LogInAsync(page, "developer");
        });
        Assert.That(await _home.SucceedAsync("whoami"), Does.Contain("sso:developer@example.com"));
    }

    [Test]
    public async Task The_web_UI_signs_in_only_users_with_a_role()
    {
        var address = (await Daemon.SwarmnetAsync("ui", "--no-open")).Succeeded().Split('#')[0];
        var stranger = await SignInAsync("stranger");
        await Expect(stranger.GetByRole(AriaRole.Status)).ToContainTextAsync("sso:stranger@example.com has no role");
        await stranger.GotoAsync($"{address}signin.html?state=foreign&code=foreign");
        await Expect(stranger.GetByRole(AriaRole.Status)).ToContainTextAsync("not started in this tab");

        var page = await SignInAsync("developer");
        await Expect(page.GetByRole(AriaRole.Link, new() { Name = "Services" }).First).ToBeVisibleAsync();
        await Expect(page).ToHaveURLAsync($"{address}?namespace=default");

        async Task<IPage> SignInAsync(string user)
        {
            var tab = await _browser!.OpenAsync(address);
            await tab.GetByRole(AriaRole.Button, new() { Name = "Sign in with" }).ClickAsync();
            await LogInAsync(tab, user);
            return tab;
        }
    }

    [TestCase("refs/heads/main", ExitCode.Ok)]
    [TestCase("refs/pull/1/merge", ExitCode.Unreachable)]
    public async Task A_CI_token_deploys_only_from_the_trusted_branch(string branch, int exitCode)
    {
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "X-Ref", branch } } };
        using var form = new FormUrlEncodedContent(new Dictionary<string, string>
        {
            ["grant_type"] = "client_credentials", ["client_id"] = "ci", ["client_secret"] = "ci", ["resource"] = "urn:prod",
        });
        using var response = await client.PostAsync($"{_issuer}/token", form);
        _home.Variables["SWARMNET_TOKEN"] = (string)JsonNode.Parse(await response.Content.ReadAsStringAsync())!["access_token"]!;
        _home.Input = "data";
        var outcome = await _home.RunAsync("config", "create", "from-ci", "-");
        Assert.That(outcome.ExitCode, Is.EqualTo(exitCode), outcome.Error);
        Assert.That(outcome.Error, exitCode == ExitCode.Ok ? Is.Empty : Does.Contain("ci:ci has no role"));
    }

    private static async Task LogInAsync(IPage page, string user)
    {
        await page.GetByLabel("User", new() { Exact = true }).FillAsync(user);
        await page.GetByRole(AriaRole.Button, new() { Name = "Log in" }).ClickAsync();
    }

    private static async Task<string> LineAsync(StreamReader lines, string prefix)
    {
        var skipped = "";
        while (await lines.ReadLineAsync().WaitAsync(Tests.Support.Builders.Eventually.Patience) is { } line)
        {
            if (line.StartsWith(prefix, StringComparison.Ordinal))
                return line;
            skipped += $"{line}\n";
        }
        throw new AssertionException($"no line begins with {prefix}: {skipped}");
    }

    private async Task LogInWithCliAsync(string[] flags, Func<IPage, Task> inBrowser)
    {
        var start = _home.StartInfo(Programs.Swarmnet, ["context", "login", .. flags]);
        start.RedirectStandardError = start.RedirectStandardOutput = true;
        using var login = Process.Start(start)!;
        try
        {
            await inBrowser(await _browser!.OpenAsync(await LineAsync(login.StandardError, _issuer)));
            await login.WaitForExitAsync().WaitAsync(Tests.Support.Builders.Eventually.Patience);
            Assert.That((login.ExitCode, await login.StandardError.ReadToEndAsync()), Is.EqualTo((0, "")));
        }
        finally
        {
            login.Kill();
        }
    }

    /// <returns>the stored refresh token</returns>
    private async Task<string> ExpireAsync(string? refreshToken = null)
    {
        var saved = JsonNode.Parse(await File.ReadAllTextAsync(_home.FileOf("prod")))!;
        var login = saved["Login"]!;
        (login["RenewAt"], login["ExpiresAt"]) = (DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch);
        login["RefreshToken"] = refreshToken ??= (string)login["RefreshToken"]!;
        await File.WriteAllTextAsync(_home.FileOf("prod"), saved.ToJsonString());
        return refreshToken;
    }
}
