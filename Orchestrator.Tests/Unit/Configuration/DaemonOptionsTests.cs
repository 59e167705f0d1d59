using System.Net;
using System.Text;
using Orchestrator.Executable.Configuration;

namespace Orchestrator.Tests.Unit.Configuration;

public sealed class DaemonOptionsTests
{
    private string directory = "";

    [SetUp]
    public void MakeDirectory() => directory = Directory.CreateTempSubdirectory("swarmnet-options-").FullName;

    [TearDown]
    public void RemoveDirectory() => Directory.Delete(directory, recursive: true);

    [Test]
    public void Without_settings_the_documented_defaults_hold()
    {
        var options = Read([], [], null);
        Assert.That(options.DataDirectory, Is.EqualTo("/var/lib/swarmnet"));
        Assert.That(options.SocketPath, Is.EqualTo("/run/swarmnet/swarmnet.sock"));
        Assert.That(options.Listen, Is.EqualTo(new IPEndPoint(IPAddress.Any, 2377)));
        Assert.That(options.Hostname, Is.EqualTo("machine"));
        Assert.That(options.Runtime, Is.EqualTo(RuntimeChoice.Auto));
        Assert.That(options.DockerSocket, Is.EqualTo("/var/run/docker.sock"));
        Assert.That(options.TcpHosts, Is.Empty);
    }

    [Test]
    public void A_flag_beats_the_environment_and_that_beats_the_file()
    {
        const string File = """{ "hostname": "from-file", "runtime": "docker", "log-format": "json" }""";
        var environment = new Dictionary<string, string>
        {
            ["SWARMNET_HOSTNAME"] = "from-environment", ["SWARMNET_RUNTIME"] = "process",
        };
        var options = Read(new() { ["hostname"] = ["from-flag"] }, environment, File);
        Assert.That(options.Hostname, Is.EqualTo("from-flag"));
        Assert.That(options.Runtime, Is.EqualTo(RuntimeChoice.Process));
        Assert.That(options.LogFormat, Is.EqualTo(LogFormat.Json));
    }

    [TestCase("", null, false)]
    [TestCase("true", null, true)]
    [TestCase("1", null, true)]
    [TestCase("", """{ "allow-plain-overlay": true }""", true)]
    [TestCase("", """{ "allow-plain-overlay": "true" }""", true)]
    [TestCase("false", """{ "allow-plain-overlay": true }""", false)]
    public void Plain_overlay_traffic_needs_its_setting(string variable, string? file, bool isAllowed) =>
        Assert.That(Read([], new() { ["SWARMNET_ALLOW_PLAIN_OVERLAY"] = variable }, file).AllowsPlainOverlay, Is.EqualTo(isAllowed));

    [Test]
    public void Lists_come_from_repeated_flags_from_commas_and_from_arrays()
    {
        var flags = Read(new() { ["engine-labels"] = ["a=1", "b=2"] }, [], null);
        var environment = Read([], new() { ["SWARMNET_ENGINE_LABELS"] = "a=1, b=2" }, null);
        var file = Read([], [], """{ "engine-labels": ["a=1", "b=2"] }""");
        foreach (var options in new[] { flags, environment, file })
            Assert.That(options.EngineLabels.Select(label => $"{label.Key}={label.Value}"), Is.EqualTo(new[] { "a=1", "b=2" }));
    }

    [TestCase("10.0.0.1", "10.0.0.1:9324")]
    [TestCase("[::1]:9100", "[::1]:9100")]
    public void The_webhook_listener_address_can_be_set(string text, string address)
    {
        Assert.That(Read([], [], null).WebhookAddress, Is.Null);
        Assert.That(Read(new() { ["hook-addr"] = [text] }, [], null).WebhookAddress, Is.EqualTo(IPEndPoint.Parse(address)));
    }

    [TestCase("10.0.0.1", "10.0.0.1:9323")]
    [TestCase("0.0.0.0:9100", "0.0.0.0:9100")]
    [TestCase("[::1]:9100", "[::1]:9100")]
    public void The_metrics_listener_address_can_be_set(string text, string address)
    {
        Assert.That(Read([], [], null).MetricsAddress, Is.Null);
        Assert.That(Read(new() { ["metrics-addr"] = [text] }, [], null).MetricsAddress, Is.EqualTo(IPEndPoint.Parse(address)));
    }

    [Test]
    public void Insecure_registries_can_be_configured()
    {
        var registries = Read([], [], """{ "insecure-registries": ["registry.local:5000", "10.0.0.0/8"] }""").InsecureRegistries;
        Assert.That((registries.Contains("registry.local"), registries.Contains("10.1.1.1"), registries.Contains("docker.io")), Is.EqualTo((true, true, false)));
    }

    [Test]
    public void Reserved_and_generic_resources_can_be_set()
    {
        var flags = Read(new() { ["reserve"] = ["cpu=0.5,memory=512m"], ["generic-resources"] = ["ssd=3", "gpu=one", "tty=/dev/ttyS0"] }, [], null);
        var environment = Read([], new() { ["SWARMNET_RESERVE"] = "cpu=0.5,memory=512m", ["SWARMNET_GENERIC_RESOURCES"] = "ssd=3,gpu=one,tty=/dev/ttyS0" }, null);
        foreach (var options in new[] { flags, environment })
        {
            Assert.That((options.Reserve.NanoCpus, options.Reserve.MemoryBytes), Is.EqualTo((500_000_000L, 512L << 20)));
            Assert.That(options.GenericResources, Is.EqualTo(new[]
            {
                new GenericResource { Kind = "ssd", Count = 3 }, new GenericResource { Kind = "gpu", Unit = "one" },
                new GenericResource { Kind = "tty", Unit = "/dev/ttyS0" },
            }));
        }
    }

    [TestCase("reserve", "disk=1", "expected cpu=NUMBER,memory=SIZE")]
    [TestCase("reserve", "cpu=many", "is not a number of CPUs")]
    [TestCase("generic-resources", "gpu", "expected KIND=NUMBER, KIND=NAME or KIND=DEVICE")]
    [TestCase("generic-resources", "tty=/dev/../etc/passwd", "expected KIND=NUMBER, KIND=NAME or KIND=DEVICE")]
    [TestCase("generic-resources", "tty=/etc/passwd", "expected KIND=NUMBER, KIND=NAME or KIND=DEVICE")]
    [TestCase("socket", "unix://", "a Unix socket path must have 1 to 107 characters")]
    [TestCase("runtime", "podman", "--runtime: 'podman': expected one of auto, docker, process")]
    [TestCase("runtime", "docker,process", "--runtime: 'docker,process': expected one of auto, docker, process")]
    [TestCase("runtime", "1", "expected one of")]
    [TestCase("hosts", "http://0.0.0.0:2375", "expected tcp://ADDRESS:PORT")]
    [TestCase("allow-plain-overlay", "never", "expected true or false")]
    [TestCase("insecure-registries", "http://registry.local:5000", "expected HOST, HOST:PORT or a network like 10.0.0.0/8")]
    [TestCase("hosts", "127.0.0.1:2375", "expected tcp://ADDRESS:PORT")]
    [TestCase("listen-addr", "nonsense", "expected an IP address, or IP:PORT")]
    [TestCase("docker-host", "tcp://10.0.0.1:2375", "the engine must run on this host")]
    [TestCase("engine-labels", "novalue", "expected NAME=VALUE")]
    [TestCase("engine-labels", "a\u001b=b", "a label must not contain control characters")]
    [TestCase("hostname", "a b", "a hostname must consist of")]
    [TestCase("raft-heartbeat", "100", "lacks a unit")]
    [TestCase("raft-heartbeat", "120ms", "must be a multiple of the tick (50 ms)")]
    [TestCase("raft-election", "400ms", "at least five heartbeats (500 ms)")]
    [TestCase("raft-election", "20s", "must be at least three election timeouts")]
    [TestCase("raft-snapshot-entries", "99", "--raft-snapshot-entries: '99': expected a whole number from 100 to 1000000")]
    [TestCase("raft-snapshot-entries", "1000001", "expected a whole number")]
    [TestCase("raft-snapshot-entries", "1e3", "expected a whole number")]
    public void A_bad_value_is_refused_with_its_name_and_reason(string name, string value, string message)
    {
        Assert.That(() => Read(new() { [name] = [value] }, [], null),
            Throws.TypeOf<OptionException>().With.Message.Contains(message));
    }

    [Test]
    public void The_managers_timing_can_be_set()
    {
        var options = Read(new() { ["raft-heartbeat"] = ["200ms"], ["raft-election"] = ["2s"] }, [], null);
        var raft = options.RaftOf("/log", new NodeId("n"), "192.0.2.1:2377");
        Assert.That((raft.Heartbeat, raft.Election), Is.EqualTo((TimeSpan.FromMilliseconds(200), TimeSpan.FromSeconds(2))));
    }

    [Test]
    public void The_length_of_the_managers_log_can_be_set()
    {
        Assert.That(Lengths(Read([], [], null)), Is.EqualTo((10_000, 1000)), "by default");
        Assert.That(Lengths(Read(new() { ["raft-snapshot-entries"] = ["200"] }, [], null)), Is.EqualTo((200, 20)));
    }

    [Test]
    public void A_number_in_the_file_means_the_same_as_a_quoted_one()
    {
        var options = Read([], [], """{ "raft-snapshot-entries": 5000, "min-free-disk": 0, "min-free-memory": 4294967296 }""");
        Assert.That((options.RaftSnapshotEntries, options.MinFreeDisk.Bytes, options.MinFreeMemory.Bytes), Is.EqualTo((5000, 0L, 4L << 30)));
    }

    [TestCase("{", "is not valid JSON")]
    [TestCase("[]", "expected one JSON object")]
    [TestCase("""{ "runtim": "docker" }""", "unknown setting 'runtim'")]
    [TestCase("""{ "runtime": null }""", "'runtime' must be a string, a number or a list of strings")]
    [TestCase("""{ "runtime": 3 }""", "'runtime' in the configuration file: '3'")]
    [TestCase("""{ "raft-snapshot-entries": 500.5 }""", "expected a whole number")]
    [TestCase("""{ "runtime": "podman" }""", "'runtime' in the configuration file: 'podman'")]
    public void A_bad_file_is_refused_with_the_reason(string file, string message)
    {
        Assert.That(() => Read([], [], file), Throws.TypeOf<OptionException>().With.Message.Contains(message));
    }

    private static readonly byte[] Utf8Mark = [0xEF, 0xBB, 0xBF];

    [Test]
    public void A_file_with_a_byte_order_mark_and_CRLF_is_read()
    {
        const string Text = "{ \"engine-labels\": [\"note=Café\"] }\r\n";
        foreach (var bytes in (byte[][])[
            [.. Utf8Mark, .. Encoding.UTF8.GetBytes(Text)],
            [.. Encoding.Unicode.GetPreamble(), .. Encoding.Unicode.GetBytes(Text)],
            [.. Encoding.BigEndianUnicode.GetPreamble(), .. Encoding.BigEndianUnicode.GetBytes(Text)]])
            Assert.That(ReadBytes(bytes).EngineLabels["note"], Is.EqualTo("Café"));
    }

    [Test]
    public void A_file_in_another_encoding_is_refused_with_line_and_cause()
    {
        Assert.That(() => ReadBytes(Encoding.Latin1.GetBytes("{\n \"engine-labels\": [\"note=Café\"] }")),
            Throws.TypeOf<OptionException>().With.Message.Match(@"swarmnet\.json, line 2: the text is not valid UTF-8.*save the file as UTF-8"));
        Assert.That(() => ReadBytes(Encoding.Unicode.GetBytes("{ }")),
            Throws.TypeOf<OptionException>().With.Message.Contains("line 1: found a NUL byte (the encoding may be UTF-16"));
        Assert.That(() => ReadBytes("""{ "hostname": "\ud800" }"""u8.ToArray()),
            Throws.TypeOf<OptionException>().With.Message.Contains("is not valid JSON"));
    }

    private DaemonOptions ReadBytes(byte[] file)
    {
        var path = Path.Combine(directory, "swarmnet.json");
        File.WriteAllBytes(path, file);
        return DaemonOptions.From(
            new OptionSources(new Dictionary<string, string[]>(), _ => null, OptionSources.ReadFile(path, DaemonOptions.Names)), "machine");
    }

    private static (int Snapshot, int Kept) Lengths(DaemonOptions options)
    {
        var raft = options.RaftOf("/log", new NodeId("n"), "192.0.2.1:2377");
        return (raft.SnapshotEntries, raft.KeptEntries);
    }

    private DaemonOptions Read(Dictionary<string, string[]> flags, Dictionary<string, string> environment, string? file)
    {
        var path = Path.Combine(directory, "swarmnet.json");
        if (file is not null)
            File.WriteAllText(path, file);
        var configured = OptionSources.ReadFile(path, DaemonOptions.Names);
        return DaemonOptions.From(new OptionSources(flags, environment.GetValueOrDefault, configured), "machine");
    }
}
