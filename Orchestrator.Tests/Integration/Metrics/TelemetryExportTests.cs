using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace Orchestrator.Tests.Integration.Metrics;

/// <summary>An OpenTelemetry collector receives metrics, traces and logs.</summary>
internal sealed class TelemetryExportTests
{
    [Test]
    public async Task The_standard_OTEL_variables_export_everything_to_a_collector()
    {
        var bodies = new ConcurrentQueue<string>();
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options => options.Listen(IPAddress.Loopback, 0));
        await using var collector = builder.Build();
        collector.Run(async http =>
        {
            using var body = new StreamReader(http.Request.Body, Encoding.Latin1);
            bodies.Enqueue($"{http.Request.Path} {await body.ReadToEndAsync()}");
        });
        await collector.StartAsync();
        await using var daemon = await DaemonProcess.StartAsync(new DaemonSetup
        {
            Hostname = "host1",
            Environment = ImmutableSortedDictionary<string, string>.Empty
                .Add("OTEL_EXPORTER_OTLP_ENDPOINT", collector.Urls.First())
                .Add("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf")
                .Add("OTEL_METRIC_EXPORT_INTERVAL", "200")
                .Add("OTEL_RESOURCE_ATTRIBUTES", "zone=a"),
        });
        await daemon.InitAsync();
        await daemon.Api.CreateAsync(ServiceSpecs.Web("web", 1));
        bool Received(string path, params string[] words) => bodies.Any(body =>
            body.StartsWith($"{path} ", StringComparison.Ordinal) && words.All(word => body.Contains(word, StringComparison.Ordinal)));
        await Eventually.True("what the request and the task took", () =>
            Received("/v1/traces", "POST /services/create", "host1") && Received("/v1/traces", "commit") && Received("/v1/traces", "task start"));
        await Eventually.True("the log", () => Received("/v1/logs", "swarmnet {Version} is listening on", "host1"));
        await Eventually.True("the use of a task at the collector", () => bodies.Any(body =>
            body.StartsWith("/v1/metrics ", StringComparison.Ordinal) && body.Contains("swarm_manager_nodes")
            && body.Contains("swarmnet_task_memory_bytes") && body.Contains("zone") && body.Contains("host1")));
    }

    [Test]
    public async Task A_collector_that_is_gone_is_named_in_the_log()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var daemon = await DaemonProcess.StartAsync(new DaemonSetup
        {
            Environment = ImmutableSortedDictionary<string, string>.Empty
                .Add("OTEL_EXPORTER_OTLP_ENDPOINT", $"http://{socket.LocalEndPoint}")
                .Add("OTEL_METRIC_EXPORT_INTERVAL", "200"),
        });
        await Eventually.True("a word about the collector", () =>
            daemon.ReadLog().Contains($"The collector at {socket.LocalEndPoint} does not accept metrics"));
    }

    [TestCase("OTEL_EXPORTER_OTLP_ENDPOINT", "collector:4317")]
    [TestCase("OTEL_EXPORTER_OTLP_LOGS_PROTOCOL", "http")]
    [TestCase("OTEL_METRIC_EXPORT_INTERVAL", "1s")]
    public async Task An_invalid_OTEL_variable_is_refused(string name, string value)
    {
        await using var daemon = DaemonProcess.Prepare(new DaemonSetup
        {
            Environment = ImmutableSortedDictionary<string, string>.Empty.Add(name, value),
        });
        Assert.That(await daemon.RunToEndAsync(), Is.EqualTo(1));
        Assert.That(daemon.ReadLog(), Does.Contain($"cannot start: {name}: '{value}': expected"));
    }
}
