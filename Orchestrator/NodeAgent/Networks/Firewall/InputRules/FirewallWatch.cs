using System.Text.Json;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Firewall.InputRules;

/// <summary>Reads the host's firewall and interfaces when they have changed. Changes nothing. Thread-safe.</summary>
internal sealed class FirewallWatch(NetworkContext context, TimeProvider time) : IDisposable
{
    private readonly string _netns = context.Settings.HostNetns;
    private readonly HostFirewall _iptables = new(context.Tools, context.Settings);
    private readonly SemaphoreSlim _lock = new(1);

    private NetlinkMonitor? _ruleChanges;
    private NetlinkMonitor? _routingChanges;

    /// <summary>Null before the first reading, and after one that failed.</summary>
    private FirewallListings? _listings;

    private long _polledAt;

    /// <summary>False if the last listing of iptables failed, which is then repeated.</summary>
    private bool _isListed;

    /// <summary>Updates the desired state and the node's status.</summary>
    /// <exception cref="NetworkException">the interfaces cannot be listed</exception>
    public async Task RefreshAsync(CancellationToken ct)
    {
        using var permit = await _lock.AcquireAsync(ct);
        _ruleChanges ??= NetlinkMonitor.ForNftables(_netns);
        _routingChanges ??= NetlinkMonitor.ForRouting(_netns);
        var haveRulesChanged = _ruleChanges.Drain() != 0 || _listings is null;
        var haveDevicesChanged = _routingChanges.Drain() != 0 || _listings is null;
        var isPollDue = time.GetElapsedTime(_polledAt) >= context.Settings.CheckInterval;
        if (isPollDue)
            _polledAt = time.GetTimestamp();
        var readsIptables = haveRulesChanged || (isPollDue && (!_isListed || HostFirewall.HasLegacyTables(_netns)));
        if (!readsIptables && !haveDevicesChanged)
            return;

        var host = _listings ?? new();
        _listings = null;
        if (readsIptables)
        {
            var ipv4 = await _iptables.TryListAsync(isIpv6: false, ct);
            var ipv6 = await _iptables.TryListAsync(isIpv6: true, ct);
            _isListed = ipv4 is not null && (ipv6 is not null || !context.Settings.HasIpv6);
            host = host with { Iptables = ipv4 ?? host.Iptables, Ip6tables = ipv6 ?? host.Ip6tables };
        }
        if (haveRulesChanged)
            host = host with { NftJson = await ListRulesetAsync(ct) };
        if (haveDevicesChanged)
            host = host with
            {
                Devices = await HostDevice.ListAsync(context.Tools, _netns, ct),
                Uplinks = await UplinksAsync("-4", ct) is { IsEmpty: false } own ? own : await UplinksAsync("-6", ct),
            };
        Publish(HostFilter.Of(host));
        _listings = host;
    }

    public void Dispose()
    {
        _ruleChanges?.Dispose();
        _routingChanges?.Dispose();
        _lock.Dispose();
    }

    private void Publish(HostFilter filter)
    {
        if (context.Inputs.Update(state => state.Filter.HasSameGate(filter) ? state : state with { Filter = filter }))
            context.RequestApply();
        context.UpdateStatus(before => before.InputFilters.SequenceEqual(filter.Report)
            ? before
            : before with { InputFilters = filter.Report });
    }

    /// <summary>Without the elements of named sets, which can be long block lists. Only messages depend on the
    /// listing, and some versions of nft cannot print every rule as JSON.</summary>
    private async Task<string> ListRulesetAsync(CancellationToken ct)
    {
        var listing = await context.Tools.TryRunAsync(_netns, ["nft", "-j", "-t", "list", "ruleset"], "", ct) ?? "";
        try
        {
            return Nftables.ObjectsIn(listing).Any() ? listing : "";
        }
        catch (JsonException)
        {
            return "";
        }
    }

    private async Task<ImmutableArray<string>> UplinksAsync(string family, CancellationToken ct)
    {
        var routes = await context.Tools.TryRunAsync(_netns, ["ip", family, "route", "show", "default"], "", ct) ?? "";
        var words = routes.Split([' ', '\n', '\t']);
        return [.. words.Skip(1).Where((_, index) => words[index] == "dev")];
    }
}
