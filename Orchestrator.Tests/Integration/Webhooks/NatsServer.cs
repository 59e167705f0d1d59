using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using NATS.Client.Core;

namespace Orchestrator.Tests.Integration.Webhooks;

/// <summary>A real nats-server with JetStream on a loopback port, which it keeps across restarts.</summary>
internal sealed partial class NatsServer : IAsyncDisposable
{
    private const string Program = "/usr/sbin/nats-server";

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("swarmnet-nats-");
    private Process? _process;
    private int _port = -1;

    public string Url => $"nats://127.0.0.1:{_port}";

    /// <summary>How the test itself connects.</summary>
    public NatsOpts Client { get; set; } = NatsOpts.Default;

    public static void Require()
    {
        if (!File.Exists(Program))
            Assert.Ignore($"needs {Program}");
    }

    public string Write(string name, string text)
    {
        var path = Path.Combine(_root.FullName, name);
        File.WriteAllText(path, text);
        return path;
    }

    public async Task StartAsync(string settings = "")
    {
        var log = Write("log", "");
        _process = Process.Start(Program, ["-c", Write("nats.conf", $$"""
            host: 127.0.0.1
            port: {{_port}}
            log_file: "{{log}}"
            jetstream { store_dir: "{{_root.FullName}}" }
            {{settings}}
            """)]);
        var text = await Eventually.Get(
            "a ready NATS server", () => File.ReadAllTextAsync(log),
            seen => _process.HasExited || seen.Contains("Server is ready", StringComparison.Ordinal));
        Assert.That(_process.HasExited, Is.False, text);
        _port = int.Parse(Listening().Match(text).Groups[1].Value, null);
    }

    public async Task KillAsync()
    {
        if (_process is null)
            return;
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _process = null;
    }

    /// <param name="more">members of the stream's configuration, each after a comma</param>
    public async Task CreateStreamAsync(string more = "")
    {
        await using var connection = new NatsConnection(Client with { Url = Url });
        await RequestAsync(connection, "STREAM.CREATE.E", $$"""{"name":"E","subjects":["swarmnet.>"]{{more}}}""");
    }

    /// <summary>The stream's messages in order, each with its subject added as <c>nats</c>.</summary>
    public async Task<List<JsonNode>> ReadAsync()
    {
        await using var connection = new NatsConnection(Client with { Url = Url });
        var count = (int)(await RequestAsync(connection, "STREAM.INFO.E", "{}"))["state"]!["last_seq"]!;
        var events = new List<JsonNode>();
        for (var at = 1; at <= count; at++)
        {
            var message = (await RequestAsync(connection, "STREAM.MSG.GET.E", $$"""{"seq":{{at}}}"""))["message"]!;
            events.Add(JsonNode.Parse(Convert.FromBase64String((string)message["data"]!))!);
            events[^1]["nats"] = (string)message["subject"]!;
        }
        return events;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _root.Delete(recursive: true);
    }

    private static async Task<JsonNode> RequestAsync(NatsConnection connection, string route, string body)
    {
        var reply = await connection.RequestAsync<byte[], byte[]>(
            $"$JS.API.{route}", Encoding.UTF8.GetBytes(body), replyOpts: new() { Timeout = Eventually.Patience });
        var json = JsonNode.Parse(reply.Data)!;
        Assert.That(json["error"], Is.Null);
        return json;
    }

    [GeneratedRegex(@"client connections on 127\.0\.0\.1:(\d+)")]
    private static partial Regex Listening();
}
