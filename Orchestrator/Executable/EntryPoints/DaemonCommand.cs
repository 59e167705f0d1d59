using System.CommandLine;
using Orchestrator.Client.CommandLine;
using Orchestrator.Core.Logging;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;

namespace Orchestrator.Executable.EntryPoints;

internal static class DaemonCommand
{
    public static Command Create()
    {
        var flags = new Dictionary<string, Option<string[]>>
        {
            ["data-dir"] = SettingFlag(FlagSection.General, "--data-dir", "path",
                "Data directory (default /var/lib/swarmnet)"),
            ["plugin-dir"] = SettingFlag(FlagSection.General, "--plugin-dir", "path",
                "Directory with one folder for each plugin (default /etc/swarmnet/plugins)"),
            ["socket"] = SettingFlag(FlagSection.Listeners, "--socket", "path",
                "Unix socket of the API (default /run/swarmnet/swarmnet.sock)"),
            ["hosts"] = SettingFlag(FlagSection.Listeners, "--host", "address",
                "Additional API listener, repeatable. tcp://0.0.0.0:2376 and tls://IP:PORT serve users over TLS.\n"
                    + "tcp://127.0.0.1:PORT has no authentication: every local user and host-network task gets root."),
            ["metrics-addr"] = SettingFlag(FlagSection.Listeners, "--metrics-addr", "address",
                "IP:PORT of an additional listener that serves only /metrics for Prometheus (default: disabled)"),
            ["ui-addr"] = SettingFlag(FlagSection.Listeners, "--ui-addr", "address",
                "IP:PORT of the web UI, or none; non-loopback addresses use TLS "
                    + $"(default 127.0.0.1:{Defaults.WebUiPort})"),
            ["ui-url"] = SettingFlag(FlagSection.Listeners, "--ui-url", "url",
                "Public URL of the web UI behind a reverse proxy"),
            ["tls-cert"] = SettingFlag(FlagSection.Listeners, "--tls-cert", "file",
                "PEM certificate chain for the web UI and deploy webhooks on non-loopback addresses.\n"
                    + "Requires --tls-key and is reloaded when it changes (default: a generated certificate)."),
            ["tls-key"] = SettingFlag(FlagSection.Listeners, "--tls-key", "file",
                "Unencrypted PEM private key for --tls-cert"),
            ["hook-addr"] = SettingFlag(FlagSection.Listeners, "--hook-addr", "address",
                "IP:PORT of a listener that serves only deploy webhooks (default: disabled)"),
            ["listen-addr"] = SettingFlag(FlagSection.Listeners, "--listen-addr", "address",
                "Address on which a manager listens for cluster traffic (default 0.0.0.0:2377)"),
            ["advertise-addr"] = SettingFlag(FlagSection.Node, "--advertise-addr", "address",
                "IP, IP:PORT or interface at which other nodes reach this node (default: from init or join)"),
            ["discovery"] = SettingFlag(FlagSection.Node, "--discovery", "url",
                "Source of the managers' addresses: nodes://HOST,..., file:///PATH, dns://NAME, dns+srv://NAME,\n"
                    + "etcd://HOST,.../PREFIX, consul://HOST,.../PREFIX or PLUGIN://... (default none)"),
            ["discovery-opts"] = SettingFlag(FlagSection.Node, "--discovery-opt", "option",
                "Option of the discovery source, NAME=VALUE, such as ca-file=PATH or ttl=30s; repeatable"),
            ["join-token-file"] = SettingFlag(FlagSection.Node, "--join-token-file", "file",
                "File with a join token. The daemon joins through --discovery, and retries until it succeeds."),
            ["hostname"] = SettingFlag(FlagSection.Node, "--hostname", "string",
                "Name of this node (default: the host name)"),
            ["runtime"] = SettingFlag(FlagSection.Node, "--runtime", "runtime",
                "Task runtime: docker, process, or auto, which uses Docker if an engine responds (default auto)"),
            ["docker-host"] = SettingFlag(FlagSection.Node, "--docker-host", "address",
                "Socket of the Docker engine (default unix:///var/run/docker.sock)"),
            ["engine-labels"] = SettingFlag(FlagSection.Node, "--engine-label", "label",
                "Engine label for placement constraints, NAME=VALUE; repeatable"),
            ["allow-host-access"] = SettingFlag(FlagSection.Node, "--allow-host-access", "list",
                "Host access that tasks may have on this node: privileged, devices, host-pid (default none)"),
            ["reserve"] = SettingFlag(FlagSection.Resources, "--reserve", "resources",
                "CPU and memory kept for the host and not offered to tasks: cpu=0.5,memory=512m (default none)"),
            ["generic-resources"] = SettingFlag(FlagSection.Resources, "--generic-resource", "resource",
                "Generic resource that this node offers: ssd=3, gpu=NAME or tty=/dev/ttyS0; repeatable"),
            ["min-free-disk"] = SettingFlag(FlagSection.Resources, "--min-free-disk", "size",
                "Free disk space below which this node takes no new tasks: a size, a percentage, or 0 to disable\n"
                    + "(default: the smaller of 5% and 1g)"),
            ["min-free-memory"] = SettingFlag(FlagSection.Resources, "--min-free-memory", "size",
                "Available memory below which this node takes no new tasks: a size, a percentage, or 0 to disable\n"
                    + "(default: the smaller of 3% and 512m)"),
            ["image-gc-free-disk"] = SettingFlag(FlagSection.Resources, "--image-gc-free-disk", "size",
                "Free disk space below which unneeded images are removed: a size, a percentage, or 0 to disable\n"
                    + "(default: the smaller of 15% and 10g)"),
            ["insecure-registries"] = SettingFlag(FlagSection.General, "--insecure-registry", "registry",
                "Registry at which a manager may resolve tags without TLS, HOST:PORT or a subnet; repeatable"),
            ["log-level"] = SettingFlag(FlagSection.Logging, "--log-level", "level",
                "Log level: trace, debug, info, warning or error, optionally by area: info,agents=debug "
                    + "(default info)"),
            ["log-format"] = SettingFlag(FlagSection.Logging, "--log-format", "format",
                "Log format: text or json (default text)"),
            ["task-log-export"] = SettingFlag(FlagSection.Logging, "--task-log-export", "protocol",
                "Send task logs to the collector in OTEL_EXPORTER_OTLP_ENDPOINT: otlp or none (default none)"),
            ["raft-heartbeat"] = SettingFlag(FlagSection.Raft, "--raft-heartbeat", "duration",
                "Interval between the Raft leader's heartbeats (default 100ms)"),
            ["raft-election"] = SettingFlag(FlagSection.Raft, "--raft-election", "duration",
                "Raft election timeout; an election starts after one to two times this value (default 1s)"),
            ["raft-snapshot-entries"] = SettingFlag(FlagSection.Raft, "--raft-snapshot-entries", "uint",
                "Number of Raft log entries between snapshots on this manager\n"
                    + "(default: the cluster's --snapshot-interval, which defaults to 10000)"),
        };
        var config = Flag.Text(
            "--config", $"Configuration file (default {DaemonOptions.DefaultConfigurationFile}, if it exists)", "file")
            .In(FlagSection.General);
        var plainOverlay = Flag.Switch(
            "--allow-plain-overlay",
            "Allow unencrypted overlay traffic with other nodes, if this or another node lacks WireGuard")
            .In(FlagSection.Node);
        var command = new Command("daemon", "Run this host's daemon") { config };
        foreach (var flag in flags.Values)
            command.Add(flag);
        command.Add(plainOverlay);
        command.SetAction((parsed, ct) =>
        {
            var values = flags.ToDictionary(flag => flag.Key, flag => parsed.GetValue(flag.Value) ?? []);
            if (parsed.GetResult(plainOverlay) is { Implicit: false })
                values[DaemonOptions.PlainOverlayName] = [$"{parsed.GetValue(plainOverlay)}"];
            return RunAsync(values, parsed.GetValue(config), ct);
        });
        return command;
    }

    private static Option<string[]> SettingFlag(FlagSection section, string name, string value, string description) =>
        Flag.List(name, description, value).In(section);

    private static async Task<int> RunAsync(
        Dictionary<string, string[]> flags, string? configuration, CancellationToken ct)
    {
        DaemonOptions options;
        try
        {
            options = Read(flags, configuration);
        }
        catch (OptionException exception)
        {
            Console.Error.WriteLine($"Error: {exception.Message}");
            return ExitCode.Usage;
        }
        var levels = new LogLevels(options.LogLevel);
        var logging = HostLogging.Create(options, levels);
        try
        {
            return await new Daemon(new HostContext(options, TimeProvider.System, logging) { LogLevels = levels })
                .RunAsync(ct);
        }
        finally
        {
            HostLogging.Flush(logging);
        }
    }

    /// <exception cref="OptionException">the settings are invalid</exception>
    public static DaemonOptions Read(Dictionary<string, string[]> flags, string? configuration)
    {
        if (configuration is not null && !File.Exists(configuration))
            throw new OptionException($"--config: file {configuration} does not exist");
        var file = OptionSources.ReadFile(
            configuration ?? DaemonOptions.DefaultConfigurationFile, DaemonOptions.Names);
        return DaemonOptions.From(
            new OptionSources(flags, Environment.GetEnvironmentVariable, file), Environment.MachineName);
    }
}
