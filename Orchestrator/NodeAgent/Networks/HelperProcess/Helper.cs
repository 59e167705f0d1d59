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
public sealed class Helper(HelperOptions options, string configHash, TimeProvider time)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(8);

    private readonly HelperPidFile _self = HelperPidFile.Current(configHash);
    private readonly HelperLog _log = new(options.LogFile, time);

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

        var work = new HelperWork(_log);
        var dnsTable = new HelperFile<DnsTable>(options.DnsTableFile, new DnsTable(), DnsTable.Read, _log);
        var dns = CreateDnsServer(dnsTable, work);
        using var connector = new Connector(new NetworkTools(time), options.Router, Environment.ProcessId);
        using (var datagrams = HelperSockets.OpenDns(options.Router, SocketType.Dgram))
        using (var streams = HelperSockets.OpenDns(options.Router, SocketType.Stream))
        using (var plugin = options.Plugin.Length > 0 ? HelperSockets.OpenPlugin(options.Plugin) : null)
        {
            // The inode distinguishes this socket from that of a replacement helper.
            var socketInode = FileStamp.Of(options.Plugin)?.Inode;
            List<Task> loops =
            [
                dns.ServeDatagramsAsync(datagrams, end.Token), dns.ServeStreamsAsync(streams, end.Token),
                UntilReplacedAsync(end.Token),
            ];
            if (plugin is not null)
                loops.Add(CreatePluginServer(connector, dnsTable, work).RunAsync(plugin, end.Token));
            // The previous helper is stopped only now that this one listens.
            await HelperLauncher.StopAsync(HelperPidFile.Load(options.PidFile), time);
            _self.Save(options.PidFile);
            _log.Write("serves");
            ready();
            if (options.ProxyDirectory.Length > 0)
                loops.Add(ProxyWatchdog.RunAsync(options.ProxyDirectory, _log, time, end.Token));

            await Task.WhenAny(loops);
            await end.CancelAsync();
            await Task.WhenAll(loops);
            if (options.Plugin.Length > 0 && FileStamp.Of(options.Plugin)?.Inode == socketInode)
                File.Delete(options.Plugin);
            using var drain = new CancellationTokenSource(DrainTimeout, time);
            await work.WaitUntilIdleAsync(drain.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        _log.Write("ends");
    }

    private DnsServer CreateDnsServer(HelperFile<DnsTable> dnsTable, HelperWork work)
    {
        var random = new Randomness();
        var servers = new HelperFile<ImmutableArray<IPEndPoint>>(
            options.Resolvers, DnsServers.Default, DnsServers.Read, _log);
        var engine = options.Plugin.Length > 0
            ? new HelperFile<DnsConfig>(HostDns.EnginePath(options.Resolvers), new(), HostDns.ReadEngine, _log)
            : null;
        var upstreams = new DnsUpstreams(new DnsForwarder(servers, random, time), engine);
        var namespaces = new ClientNamespaces(options.DnsTableFile);
        return new(sender => DnsOrigin.Of(dnsTable.Current, sender, namespaces.Find), upstreams, work, random, time)
        {
            Checks = new(options.CheckSocket, time),
        };
    }

    /// <summary>Completes when the PID file names another helper, or is deleted as the node leaves.</summary>
    private async Task UntilReplacedAsync(CancellationToken ct)
    {
        using var timer = new PeriodicTimer(CheckInterval, time);
        HelperPidFile? current;
        do
        {
            await Task.WhenAny(timer.WaitForNextTickAsync(ct).AsTask());
            current = HelperPidFile.Load(options.PidFile);
        }
        while (!ct.IsCancellationRequested
            && (current == _self || (current is null && File.Exists(options.PidFile))));
    }

    private PluginServer CreatePluginServer(Connector connector, HelperFile<DnsTable> dnsTable, HelperWork work)
    {
        var daemon = new AttachSocketClient(options.AttachSocket, work, time);
        var namespaces = new ClientNamespaces(options.DnsTableFile);
        var resolvers = new ContainerResolvers(new NetworkTools(time), namespaces, work, time);
        return new PluginServer(new PluginCalls(connector, dnsTable, daemon, resolvers, _log), work, time);
    }
}
