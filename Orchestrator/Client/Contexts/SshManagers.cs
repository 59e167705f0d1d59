using Orchestrator.Client.Commands;
using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Commands.Machines;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Contexts;

/// <summary>Which hosts may serve a command.</summary>
internal enum HostChoice
{
    HealthyManager,

    /// <summary>The command describes a host, so it prefers the first one that responds, in any state.</summary>
    FirstResponding,

    /// <summary>The command changes a host.</summary>
    FirstOnly,
}

/// <summary>A manager that an ssh context has learned from its cluster.</summary>
/// <param name="Host">its name or IP address; the account and the port are those of the context's first host</param>
internal sealed record KnownManager(string NodeId, string Host);

/// <summary>The <c>ssh://</c> address that a command has used instead of the first one, and when.</summary>
internal sealed record LastFailover(string Address, DateTimeOffset At);

/// <summary>The managers that ssh addresses lead to: the stated ones, and those that a context has learned.</summary>
/// <param name="name">the context that stores what is learned; null if the addresses are not a context's</param>
internal sealed class SshManagers(CliContext cli, string? name, ClusterContext saved, HostChoice choice) : ISshProbe
{
    /// <summary>For this long, later commands start with the host that was used, and do not wait for the first.
    /// </summary>
    private static readonly TimeSpan FailoverPeriod = TimeSpan.FromMinutes(10);

    private readonly SshAddress[] _stated = [.. saved.Hosts.Select(SshAddress.Parse)];

    /// <summary>The stated hosts that now manage a cluster without any known manager, as after a new installation.
    /// </summary>
    private readonly Dictionary<SshAddress, (ApiAddress Host, SwarmInfoDto Info)> _strangers = [];

    /// <inheritdoc cref="AddressSelection.UpdatesContext"/>
    public bool UpdatesContext { get; init; } = true;

    private SshAddress? RecentFailover => saved.LastFailover is { } last
        && (cli.Clock.GetUtcNow() - last.At).Duration() < FailoverPeriod
            ? Addresses.FirstOrDefault(address => address.ToString() == last.Address)
            : null;

    public IEnumerable<SshAddress> Addresses => _stated.Union(Learned.Select(manager => manager.Address));

    /// <summary>The destination that <c>machine add</c> has recorded for a node takes precedence.</summary>
    private (string NodeId, SshAddress Address)[] Learned => field ??=
    [
        .. from manager in saved.Managers ?? []
           where _stated.All(address => address.Host != manager.Host) && SshAddress.IsHost(manager.Host)
           select (manager.NodeId,
               new MachineRecords(cli).Find(manager.NodeId) ?? _stated[0] with { Host = manager.Host }),
    ];

    public HttpMessageHandler Connect()
    {
        if (choice == HostChoice.FirstOnly || (name is null && _stated.Length == 1))
            return ConnectTo(_stated[0], []);
        var preferred = choice == HostChoice.HealthyManager ? RecentFailover : null;
        return new SshFailover([.. Addresses.OrderBy(address => address != preferred)], ConnectTo, this);
    }

    private SshConnection ConnectTo(SshAddress host, string[] options) => new(
        cli, host, options, isNamed: _stated.Contains(host) || Learned.Any(manager =>
            manager.Address == host && new MachineRecords(cli).Find(manager.NodeId) is not null));

    public async Task<bool> IsHealthyAsync(ApiAddress host, CancellationToken ct)
    {
        using var api = new ApiClient(host, cli.Clock);
        var (address, info) = (host.Ssh!, (await api.GetInfoAsync(ct)).Swarm);
        // A private address or a short name may lead to another cluster from where the client is now.
        if (!_stated.Contains(address) && !Learned.Contains((info.NodeId, address)))
            throw new CliException(ExitCode.Unreachable, "the host is not the expected manager", $"at {host}");
        var isHealthy = info is { ControlAvailable: true, Error: null or "" };
        _strangers.Remove(address);
        if (isHealthy && saved.Managers is [_, ..] known && info.RemoteManagers is [_, ..] members
            && !members.Any(member => known.Any(manager => manager.NodeId == member.NodeId)))
            _strangers[address] = (host, info);
        if (_strangers.ContainsKey(address))
            return choice == HostChoice.FirstResponding;
        if (isHealthy)
            await LearnAsync(api, address, info, ct);
        return isHealthy || choice == HostChoice.FirstResponding;
    }

    public async Task SelectedAsync(SshAddress host, CancellationToken ct)
    {
        var reason = _strangers.ContainsKey(_stated[0]) ? "is in another cluster" : "was unavailable";
        if (host != _stated[0])
            cli.Error.WriteLine($"Warning: using {host} instead of {_stated[0]}, which {reason}.");
        if (choice == HostChoice.HealthyManager && _strangers.TryGetValue(host, out var stranger))
        {
            cli.Error.WriteLine($"Warning: {host} is now in another cluster, which the context follows.");
            using var api = new ApiClient(stranger.Host, cli.Clock);
            await LearnAsync(api, host, stranger.Info, ct);
        }
        if (host != (RecentFailover ?? _stated[0]))
        {
            var failover = host == _stated[0] ? null : new LastFailover(host.ToString(), cli.Clock.GetUtcNow());
            await SaveAsync(context => context with { LastFailover = failover }, ct);
        }
    }

    /// <summary>Stores the cluster's managers in the context, if they have changed.</summary>
    /// <param name="address">of the host that <paramref name="api"/> and <paramref name="info"/> belong to</param>
    public async Task LearnAsync(ApiClient api, SshAddress address, SwarmInfoDto info, CancellationToken ct)
    {
        var (members, known) = (info.RemoteManagers ?? [], saved.Managers ?? []);
        var memberIds = members.Select(member => member.NodeId).ToHashSet(StringComparer.Ordinal);
        if (name is null || memberIds.SetEquals(known.Select(manager => manager.NodeId)))
            return;
        if (await OptionalCall.TryAsync(() => api.ListNodesAsync(null, ct), _ => true) is not { } nodes)
            return; // the command's own request reports the error
        var hostnames = nodes.ToDictionary(node => node.Id, node => node.Description.Hostname);
        // The managers are named like the one that was reached: by their hostnames, or else by their addresses.
        var usesHostnames = address.Host == hostnames.GetValueOrDefault(info.NodeId);
        KnownManager[] managers = [.. members.Select(member => new KnownManager(member.NodeId, HostOf(member)))];
        await SaveAsync(context => context with { Managers = managers }, ct);

        string HostOf(RemoteManagerDto member)
        {
            if (member.NodeId == info.NodeId)
                return address.Host;
            return known.FirstOrDefault(manager => manager.NodeId == member.NodeId)?.Host
                ?? (usesHostnames ? hostnames.GetValueOrDefault(member.NodeId) : null)
                ?? member.Addr[..Math.Max(0, member.Addr.LastIndexOf(':'))];
        }
    }

    private async Task SaveAsync(Func<ClusterContext, ClusterContext> change, CancellationToken ct)
    {
        if (name is null || !UpdatesContext)
            return;
        try
        {
            var store = ContextStore.Of(cli);
            using var storeLock = await store.LockAsync(ct);
            var current = store.Read(name);
            if (current.Hosts.SequenceEqual(saved.Hosts))
                store.Write(name, change(current));
        }
        catch (CliException)
        {
            // A context in a read-only folder still works, with its stated hosts.
        }
    }
}
