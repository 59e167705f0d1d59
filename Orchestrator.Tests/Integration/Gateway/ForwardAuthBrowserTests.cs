using System.Diagnostics;
using System.Net.NetworkInformation;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using Microsoft.Playwright;
using Orchestrator.NodeAgent.Gateway.Proxy;
using Orchestrator.Tests.Integration.WebUi;
using Orchestrator.Tests.Support.Gateway.Proxy;
using static Microsoft.Playwright.Assertions;

namespace Orchestrator.Tests.Integration.Gateway;

/// <summary>Chromium, the proxy, oauth2-proxy and an OpenID Connect provider, all on loopback.</summary>
[Category("Long")]
internal sealed class ForwardAuthBrowserTests
{
    private const string Email = "X-Auth-Request-Email";

    private readonly List<Process> _processes = [];

    [TearDown]
    public void StopProcesses()
    {
        foreach (var process in _processes)
        {
            process.Kill();
            process.Dispose();
        }
        _processes.Clear();
    }

    [TestCase("/", "no-forward-auth-signin", Description = "as with Traefik")]
    [TestCase("/oauth2/auth", "forward-auth-signin=/oauth2/start", Description = "as with ingress-nginx")]
    public async Task A_browser_signs_in_to_one_path(string endpoint, string signIn)
    {
        await using var browser = await PageBrowser.StartAsync();
        await using var rig = await ProxyRig.StartAsync();
        var site = $"http://127.0.0.1:{rig.PortOf(ListenerKind.Http)}";
        var (server, port) = await StartServerAsync(site);
        var shop = await rig.TaskAsync("shop", http => http.Response.WriteAsync($"user [{http.Request.Headers[Email]}]"));
        rig.Apply(new LabelledSites().Add("sso", "*/oauth2", [ProxyRig.TaskAt("sso", port)]).Add(
            "shop", "*", [shop.Spec], $"forward-auth-header={Email}",
            $"option=/admin forward-auth=http://sso:{port}{endpoint}\n/admin {signIn}").Config);

        var page = await browser.OpenAsync("about:blank");
        await page.SetExtraHTTPHeadersAsync([new(Email, "root@example.com")]);
        await page.GotoAsync(site);
        await Expect(page.Locator("body")).ToHaveTextAsync("user []");

        await page.GotoAsync($"{site}/admin/orders?a=1&b=2");
        await page.GetByLabel("User").FillAsync("alice");
        Assert.That(shop.Requests.Select(request => request.Target), Has.None.Contains("admin"));
        await page.GetByRole(AriaRole.Button).ClickAsync();
        await Expect(page.Locator("body")).ToHaveTextAsync("user [alice@example.com]");
        await Expect(page).ToHaveURLAsync($"{site}/admin/orders?a=1&b=2");

        server.Kill();
        await server.WaitForExitAsync();
        Assert.That((await page.ReloadAsync())!.Status, Is.EqualTo(503));
    }

    private async Task<(Process Server, int Port)> StartServerAsync(string site)
    {
        var cached = await Programs.RunAsync($"{Programs.RepositoryRoot}/scripts/lab-cache", "oauth2-proxy");
        if (cached.ExitCode != 0 || !File.Exists($"{Programs.RepositoryRoot}/artifacts/oidc-provider/installed.json"))
            Assert.Ignore($"needs oauth2-proxy and scripts/testing/oidc-provider/install.sh: {cached.Errors.Trim()}");
        var provider = Start("node", $"{Programs.RepositoryRoot}/scripts/testing/oidc-provider/provider.mjs");
        var line = "";
        while (!line.StartsWith("issuer ", StringComparison.Ordinal))
            line = await provider.StandardOutput.ReadLineAsync().WaitAsync(Tests.Support.Builders.Eventually.Patience)
                ?? throw new AssertionException("the provider has exited");
        var port = ReservedPort.Next();
        var server = Start(
            Path.Combine(cached.Output.Trim(), "oauth2-proxy"), "--provider=oidc", $"--oidc-issuer-url={line.Split(' ')[1]}",
            "--client-id=gateway", "--client-secret=gateway", "--code-challenge-method=S256", "--email-domain=example.com",
            $"--cookie-secret={RandomNumberGenerator.GetHexString(32)}", "--cookie-secure=false", $"--http-address=127.0.0.1:{port}",
            $"--redirect-url={site}/oauth2/callback", "--whitelist-domain=127.0.0.1:*", "--reverse-proxy", "--set-xauthrequest",
            "--skip-provider-button", "--upstream=static://202");
        await Eventually.True("oauth2-proxy listens", () => IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Any(one => one.Port == port));
        return (server, port);
    }

    private Process Start(string program, params string[] arguments)
    {
        _processes.Add(Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!);
        return _processes[^1];
    }
}
