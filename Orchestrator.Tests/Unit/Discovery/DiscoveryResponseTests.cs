using System.Text;
using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Plugins;
using Orchestrator.Core.Security;
using Orchestrator.NodeAgent.Discovery;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Discovery;

/// <summary>Responses that a healthy store or plugin does not send.</summary>
public sealed class DiscoveryResponseTests
{
    private static readonly ManagerRegistration Entry = new("n1", "192.0.2.1:2377");

    [TestCase("consul", 403, "token hunter2\nis unknown", "status 403: token [redacted] is unknown")]
    [TestCase("consul", 404, "no such backend", "status 404")]
    [TestCase("consul", 307, "", "status 307")]
    [TestCase("consul", 200, "<html>", "not that of consul")]
    [TestCase("consul", 200, "[{\"Value\":1,\"Value\":2}]", "not that of consul")]
    [TestCase("etcd", 200, "{\"kvs\":7}", "not that of etcd")]
    [TestCase("etcd", 200, "null", "empty")]
    public async Task A_bad_response_of_a_store_is_a_discovery_error(string scheme, int status, string body, string message)
    {
        using var directory = new TemporaryDirectory();
        var authority = ApiAuthority.Create(TimeProvider.System.GetUtcNow());
        await using var server = await LoopbackServer.StartAsync(authority, http =>
        {
            (http.Response.StatusCode, http.Response.Headers.Location) = (status, "/elsewhere");
            return http.Response.WriteAsync(body);
        });
        await File.WriteAllTextAsync(directory.Child("ca"), authority.CaCertificate);
        await File.WriteAllTextAsync(directory.Child("token"), "hunter2");
        var options = $"ca-file={directory.Child("ca")}" + (scheme == "consul" ? $" token-file={directory.Child("token")}" : "");
        var source = DiscoverySources.Create(
            DiscoverySettingsTests.Read($"{scheme}://{server.Authority}", options).Discovery!, NoPlugins.Instance, new FakeTimeProvider());

        Assert.That(() => source.ListAsync(default), Throws.TypeOf<DiscoveryException>().With.Message.Contains(message));
        Assert.That(server.Requests, Has.Count.EqualTo(1));
    }

    [TestCase("{}")]
    [TestCase("{\"addresses\":\"a.test\"}")]
    [TestCase("[")]
    public async Task A_bad_list_of_a_plugin_is_a_discovery_error(string body)
    {
        await using var source = SourceOf(new StubPlugin(200, body));
        Assert.That(() => source.ListAsync(default), Throws.TypeOf<DiscoveryException>().With.Message.Contains("plugin stub"));
    }

    [Test, CancelAfter(60_000)]
    public async Task A_plugin_need_not_support_registration(CancellationToken ct)
    {
        var plugin = new StubPlugin(404, "");
        await using var source = SourceOf(plugin);
        Assert.That(await source.RegisterAsync(Entry, ct), Is.False);
        Assert.That(plugin.LastRequest, Is.EqualTo(
            """/v1/discovery/register {"nodeId":"n1","address":"192.0.2.1:2377","ttlSeconds":30,"url":"stub://x"}"""));
        await source.DeregisterAsync(Entry, ct);
    }

    [Test]
    public async Task A_missing_plugin_is_a_discovery_error()
    {
        await using var source = SourceOf(NoPlugins.Instance);
        Assert.That(() => source.ListAsync(default), Throws.TypeOf<DiscoveryException>().With.Message.Contains("stub is unavailable"));
    }

    private static PluginSource SourceOf(IPlugins plugins) => new(DiscoverySettings.Parse("stub://x"), plugins);

    private sealed class StubPlugin(int status, string body) : IPlugins, ILocalPlugin
    {
        public string LastRequest { get; private set; } = "";

        public IAsyncEnumerable<ImmutableArray<PluginRecord>> WatchAsync(CancellationToken ct) => throw new NotSupportedException();

        public Task<PluginResponse> CallAsync(PluginRecord plugin, PluginCall request, CancellationToken ct) => throw new NotSupportedException();

        public ILocalPlugin StartLocal(string name, ExtensionPoints point, IReadOnlyDictionary<string, string> settings) => this;

        public Task<PluginResponse> CallAsync(PluginCall request, CancellationToken ct)
        {
            LastRequest = $"{request.Route} {Encoding.UTF8.GetString(request.Body.Span)}";
            return Task.FromResult(new PluginResponse(status, Encoding.UTF8.GetBytes(body)));
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
