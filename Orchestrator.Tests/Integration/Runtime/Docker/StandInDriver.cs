using System.Diagnostics;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Integration.Runtime.Docker;

/// <summary>
/// A stub of the <c>swarmnet</c> network driver on one lab host. It gives each container an interface with the
/// assigned address, but carries no traffic.
/// </summary>
internal sealed class StandInDriver : IAsyncDisposable
{
    private readonly int _engine;
    private readonly string _socket;
    private readonly WebApplication _app;
    private readonly Dictionary<string, Dictionary<string, string>> _endpoints = [];

    private StandInDriver(int engine)
    {
        _engine = engine;
        var directory = $"/proc/{engine}/root/run/docker/plugins";
        Directory.CreateDirectory(directory);
        _socket = Path.Combine(directory, "swarmnet.sock");
        File.Delete(_socket);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.ListenUnixSocket(_socket));
        _app = builder.Build();
        _app.Run(ServeAsync);
    }

    /// <param name="engine">process id of the host's engine</param>
    public static async Task<StandInDriver> StartAsync(int engine)
    {
        var driver = new StandInDriver(engine);
        await driver._app.StartAsync();
        return driver;
    }

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        File.Delete(_socket);
    }

    private async Task ServeAsync(HttpContext context)
    {
        using var reader = new StreamReader(context.Request.Body);
        var text = await reader.ReadToEndAsync();
        var body = JsonNode.Parse(text.Length == 0 ? "{}" : text)!;
        var endpoint = ((string?)body["EndpointID"] ?? "")[..Math.Min(12, ((string?)body["EndpointID"] ?? "").Length)];
        await context.Json(context.Request.Path.Value switch
        {
            "/Plugin.Activate" => """{"Implements":["NetworkDriver"]}""",
            "/NetworkDriver.GetCapabilities" => """{"Scope":"local","ConnectivityScope":"global"}""",
            "/NetworkDriver.CreateEndpoint" => Create(endpoint, (string?)body["Options"]!["swarmnet.attach"] ?? ""),
            "/NetworkDriver.Join" => Join(endpoint),
            "/NetworkDriver.EndpointOperInfo" => """{"Value":{}}""",
            _ => "{}",
        });
    }

    private string Create(string endpoint, string attachment)
    {
        _endpoints[endpoint] = attachment.Split(' ').Select(word => word.Split('@')).ToDictionary(part => part[0], part => part[1]);
        var command = $"--net=/proc/{_engine}/ns/net ip link add c{endpoint} type veth peer name t{endpoint}";
        using var made = Process.Start("nsenter", command.Split(' '));
        made.WaitForExit();
        return $$"""{"Interface":{"Address":"{{_endpoints[endpoint]["addr"]}}/32","MacAddress":"02:42:0a:00:01:05"} }""";
    }

    private string Join(string endpoint)
    {
        var gateway = _endpoints[endpoint]["gw"];
        var way = _endpoints[endpoint]["gate"] == "1" ? $"\"Gateway\":\"{gateway}\"" : "\"DisableGatewayService\":true";
        return $$"""
            {"InterfaceName":{"SrcName":"c{{endpoint}}","DstPrefix":"eth"},
             "StaticRoutes":[{"Destination":"{{gateway}}/32","RouteType":1}],{{way}}}
            """;
    }
}
