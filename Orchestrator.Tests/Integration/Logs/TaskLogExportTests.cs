using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;

namespace Orchestrator.Tests.Integration.Logs;

/// <summary>A real daemon sends a task's lines to a receiver that decodes them with OpenTelemetry's definitions.</summary>
[Category("Component")]
internal sealed class TaskLogExportTests
{
    [TestCase("grpc", Category = "Long")]
    [TestCase("http/protobuf")]
    [CancelAfter(180_000)]
    public async Task Lines_arrive_in_order_after_a_failed_request_and_a_restart(string protocol, CancellationToken ct)
    {
        if (!File.Exists(Path.Combine(Programs.RepositoryRoot, "artifacts/otlp-receiver/installed.json")))
            Assert.Ignore("needs scripts/testing/otlp-receiver/install.sh");
        var script = Path.Combine(Programs.RepositoryRoot, "scripts/testing/otlp-receiver/receiver.mjs");
        using var receiver = Process.Start(new ProcessStartInfo("node", [script, protocol])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true,
        })!;
        await using var input = receiver.StandardInput; // the receiver exits when its input ends
        await using var daemon = await DaemonProcess.StartAsync(new DaemonSetup
        {
            Hostname = "host1",
            MoreArguments = ["--task-log-export", "otlp"],
            Environment = StringMap.Empty
                .Add("OTEL_EXPORTER_OTLP_ENDPOINT", (await receiver.StandardOutput.ReadLineAsync(ct))!)
                .Add("OTEL_EXPORTER_OTLP_PROTOCOL", protocol)
                .Add("OTEL_EXPORTER_OTLP_HEADERS", "Authorization=Basic%20dGVzdA==")
                .Add("OTEL_RESOURCE_ATTRIBUTES", "zone=a,service.name=daemon")
                .Add("OTEL_LOGS_EXPORTER", "none").Add("OTEL_METRICS_EXPORTER", "none").Add("OTEL_TRACES_EXPORTER", "none"),
        });
        await daemon.InitAsync();
        var gate = Path.Combine(daemon.Scratch, "gate");
        await daemon.Api.CreateAsync(ServiceSpecs.Script("counter",
            $"echo reject; seq 2500; until [ -e {gate} ]; do sleep 0.1; done; printf 'caf\\303\\251 \\377\\n' >&2; sleep 3600"));

        var records = await ReadUntilAsync("2500");
        await Eventually.True("the warning about the rejected line", () => daemon.ReadLog().Contains("has rejected 1 lines"));
        Assert.That(daemon.ReadLog(), Does.Contain("does not accept task logs").And.Not.Contain("dGVzdA"));
        await daemon.Kill9Async();
        await File.WriteAllTextAsync(gate, "", ct);
        await daemon.StartAgainAsync();
        records.AddRange(await ReadUntilAsync("café \uFFFD"));

        Assert.That(
            records.DistinctBy(record => (string)record["log.record.uid"]!).Select(record => (string)record["body"]!),
            Is.EqualTo((string[])["reject", .. Enumerable.Range(1, 2500).Select(number => $"{number}"), "café \uFFFD"]));
        string[] names = ["service.name", "service.namespace", "swarmnet.task.name", "container.name", "host.name", "zone", "log.iostream", "authorization"];
        Assert.That(
            string.Join(' ', names.Select(name => (string?)records[^1][name])),
            Does.Match(@"^counter default counter\.1\S* main host1 a stderr Basic dGVzdA==$"));
        var printed = (await daemon.SwarmnetAsync("service", "logs", "--format", "{{.Time}}", "--grep", "reject", "counter")).Succeeded();
        Assert.That(
            long.Parse((string)records[0]["timeUnixNano"]!, CultureInfo.InvariantCulture),
            Is.EqualTo((DateTimeOffset.Parse(printed, CultureInfo.InvariantCulture) - DateTimeOffset.UnixEpoch).Ticks * 100));

        async Task<List<JsonNode>> ReadUntilAsync(string body)
        {
            List<JsonNode> read = [];
            while (read.Count == 0 || (string?)read[^1]["body"] != body)
                read.Add(JsonNode.Parse((await receiver.StandardOutput.ReadLineAsync(ct))!)!);
            return read;
        }
    }
}
