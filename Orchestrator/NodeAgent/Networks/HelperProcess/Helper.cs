using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.DockerPlugin;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>
/// A separate process, <c>swarmnet network-helper …</c>, that serves the Docker network plugin and the cluster's DNS,
/// and restarts the proxy. It outlives the daemon, because the engine would hang and DNS would fail without it.
/// </summary>
public sealed class Helper
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(8);

    private readonly HelperOptions _options;
    private readonly HelperPidFile _self;
    private readonly TimeProvider _time;
    private readonly HelperLog _log;
    private readonly HelperWork _work;

    private Helper(HelperOptions options, string configHash, TimeProvider time)
    {
        _options = options;
        _self = HelperPidFile.Current(configHash);
        _time = time;
        _log = new HelperLog(options.LogFile, time);
        _work = new HelperWork(_log);
    }

    /// <summary>Serves until it gets SIGTERM, is replaced, or its node leaves the cluster.</summary>
    /// <param name="arguments">as passed by <see cref="HelperLauncher"/></param>
    /// <param name="ready">called once when the helper is serving</param>
    /// <exception cref="NetworkException">the helper cannot start</exception>
    public static async Task RunAsync(IReadOnlyList<string> arguments, Action ready)
    {
        if (HelperOptions.Read(arguments, out var configHash) is not { } options)
            throw new NetworkException("this command is internal: the daemon starts the network helper itself");
        var helper = new Helper(options, configHash, TimeProvider.System);
        try
        {
            await helper.ServeAsync(ready);
        }
        catch (Exception e)
        {
            helper._log.Write($"failed: {e}");
            throw;
        }
    }

    private async Task ServeAsync(Action ready)
    {
        using var end = new CancellationTokenSource();
        using var sigterm = PosixSignals.Handle(PosixSignal.SIGTERM, end.CancelSoon);

        var dnsTable = new HelperFile<DnsTable>(_options.DnsTableFile, new DnsTable(), DnsTable.Read, _log);
        var dns = CreateDnsServer(dnsTable);
        using var connector = new Connector(new NetworkTools(_time), _options.Router, Environment.ProcessId);
        using (var datagrams = HelperSockets.OpenDns(_options.Router, SocketType.Dgram))
        using (var streams = HelperSockets.OpenDns(_options.Router, SocketType.Stream))
        using (var plugin = _options.Plugin.Length > 0 ? HelperSockets.OpenPlugin(_options.Plugin) : null)
        {
            // The inode distinguishes this socket from that of a replacement helper.
            var socketInode = FileStamp.Of(_options.Plugin)?.Inode;
            List<Task> loops =
            [
                dns.ServeDatagramsAsync(datagrams, end.Token), dns.ServeStreamsAsync(streams, end.Token),
                UntilReplacedAsync(end.Token),
            ];
            if (plugin is not null)
                loops.Add(
                    new PluginServer(PluginHandlers(connector, dnsTable), _work, _time).RunAsync(plugin, end.Token));
            // The previous helper is stopped only now that this one listens.
            await HelperLauncher.StopAsync(HelperPidFile.Load(_options.PidFile), _time);
            _self.Save(_options.PidFile);
            _log.Write("serves");
            ready();
            if (_options.ProxyDirectory.Length > 0)
                loops.Add(ProxyWatchdog.RunAsync(_options.ProxyDirectory, _log, _time, end.Token));

            await Task.WhenAny(loops);
            await end.CancelAsync();
            await Task.WhenAll(loops);
            if (_options.Plugin.Length > 0 && FileStamp.Of(_options.Plugin)?.Inode == socketInode)
                File.Delete(_options.Plugin);
            using var drain = new CancellationTokenSource(DrainTimeout, _time);
            await _work.WaitUntilIdleAsync(drain.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        _log.Write("ends");
    }

    private DnsServer CreateDnsServer(HelperFile<DnsTable> dnsTable)
    {
        var random = new Randomness();
        var servers = new HelperFile<ImmutableArray<IPEndPoint>>(
            _options.Resolvers, DnsServers.Default, DnsServers.Read, _log);
        var engine = _options.Plugin.Length > 0
            ? new HelperFile<DnsConfig>(HostDns.EnginePath(_options.Resolvers), new(), HostDns.ReadEngine, _log)
            : null;
        var upstreams = new DnsUpstreams(new DnsForwarder(servers, random, _time), engine);
        var namespaces = new ClientNamespaces(_options.DnsTableFile);
        return new(sender => DnsOrigin.Of(dnsTable.Current, sender, namespaces.Find), upstreams, _work, random, _time);
    }

    /// <summary>Completes when the PID file names another helper, or is deleted as the node leaves.</summary>
    private async Task UntilReplacedAsync(CancellationToken ct)
    {
        using var timer = new PeriodicTimer(CheckInterval, _time);
        HelperPidFile? current;
        do
        {
            await Task.WhenAny(timer.WaitForNextTickAsync(ct).AsTask());
            current = HelperPidFile.Load(_options.PidFile);
        }
        while (!ct.IsCancellationRequested
            && (current == _self || (current is null && File.Exists(_options.PidFile))));
    }

    private PluginCalls PluginHandlers(Connector connector, HelperFile<DnsTable> dnsTable) => new(
        connector, dnsTable, new AttachSocketClient(_options.AttachSocket, _work, _time),
        new ContainerResolvers(new NetworkTools(_time), new ClientNamespaces(_options.DnsTableFile), _work, _time),
        _log);
}
