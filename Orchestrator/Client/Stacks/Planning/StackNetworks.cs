using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>The top-level networks of a stack. Tracks which of them services use.</summary>
internal sealed class StackNetworks
{
    public const string Default = "default";

    private const string Overlay = "overlay";

    private readonly SortedDictionary<string, DesiredNetworkDto> _known = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, DesiredNetworkDto> _used = new(StringComparer.Ordinal);
    private readonly HashSet<string> _withIsolatingOptions = new(StringComparer.Ordinal);
    private readonly HashSet<string> _internalBridges = new(StringComparer.Ordinal);
    private readonly ProblemList _problems;
    private readonly bool _isAttachable;

    /// <param name="isAttachable">the default; under Docker Compose, any container can join a network</param>
    public StackNetworks(Section root, StackNaming naming, bool isAttachable)
    {
        (_problems, _isAttachable) = (root.Problems, isAttachable);
        foreach (var (key, network) in root.Children("networks"))
            _known[key] = Plan(key, network, naming);
        foreach (var (key, network) in root.Children("networks"))
            StackNaming.CheckUnique(key, network, _known.ContainsKey);
        var request = new NetworkCreateDto
        {
            Name = naming.NameOf(Default), Driver = Overlay, Attachable = isAttachable, Labels = naming.Label(null),
        };
        _known.TryAdd(Default, new()
        {
            Name = request.Name, Spec = request, Location = $"{root.Location}", AttachableByDefault = isAttachable,
        });
    }

    /// <summary>A network appears once, even if two keys refer to it.</summary>
    public ImmutableArray<DesiredNetworkDto> Used => [.. _used.Values.DistinctBy(network => network.Name)];

    /// <summary>Whether the network has bridge options that would isolate its services, and are not applied.</summary>
    public bool LosesIsolation(string key) => _withIsolatingOptions.Contains(key);

    /// <summary>Whether Docker Compose would create an internal bridge, through which it publishes no port.</summary>
    public bool IsInternalBridge(string key) => _internalBridges.Contains(key);

    /// <returns>the network's name in the cluster; null, with an error reported, if it is not defined</returns>
    public string? Use(string key, SourceLocation location, string path)
    {
        if (!_known.TryGetValue(key, out var network))
        {
            _problems.Error(location, $"{path}: network \"{Excerpt.Of(key)}\" is not defined in the top-level "
                + "\"networks\" section. " + Suggestions.DidYouMean(Excerpt.Of(key), _known.Keys));
            return null;
        }
        _used[key] = network;
        return network.Name;
    }

    private DesiredNetworkDto Plan(string key, Section network, StackNaming naming)
    {
        if (ExternalName.Of(network, key) is { } external)
            return new() { Name = StackNaming.WithoutDots(external), Location = $"{network.LocationOf("external")}" };
        var name = network.Text("name") is { } given ? StackNaming.WithoutDots(given) : naming.HostNameOf(key);
        StackNaming.CheckName(name, network);
        var driver = network.Text("driver") ?? Overlay;
        var options = network.Map("driver_opts");
        if (driver is "bridge" or Overlay && IsolatingKeys.Isolate(options))
            _withIsolatingOptions.Add(key);
        if (driver == "bridge") // an overlay connects the same containers, on any nodes
        {
            network.Ignore("driver_opts", "these options apply to the bridge driver");
            (driver, options) = (Overlay, null);
        }
        var request = new NetworkCreateDto
        {
            Name = name,
            Driver = driver,
            // Otherwise the network would be node-local, and services could not attach to it.
            Scope = driver == Overlay ? null : "swarm",
            Options = options,
            Internal = network.Flag("internal") ?? false,
            Attachable = network.Flag("attachable") ?? (_isAttachable && driver == Overlay),
            EnableIpv4 = network.Flag("enable_ipv4"),
            EnableIpv6 = network.Flag("enable_ipv6"),
            Ipam = network.ReadChild("ipam", ipam => ParseIpam(ipam, network.Flag("enable_ipv6"))),
            Labels = naming.Label(network.Map("labels")),
        };
        if (request.Internal && network.Text("driver") is null or "bridge")
            _internalBridges.Add(key);
        network.ReportUnknownKeys();
        return new()
        {
            Name = name, Spec = request, Location = $"{network.Location}",
            AttachableByDefault = _isAttachable && !network.Has("attachable"),
        };
    }

    private static IpamDto ParseIpam(Section ipam, bool? hasIpv6)
    {
        var pools = ipam.ReadEach("config", pool => new IpamPoolDto
        {
            Subnet = pool.Text("subnet"),
            IpRange = pool.Text("ip_range"),
            Gateway = pool.Text("gateway"),
            AuxiliaryAddresses = pool.Map("aux_addresses"),
        });
        // As in Docker, an IPv6 subnet does not enable IPv6.
        var unused = hasIpv6 == true ? 0 : pools.RemoveAll(pool => pool.Subnet?.Contains(':') == true);
        if (unused > 0 && hasIpv6 is null)
            ipam.Warning("config", "the IPv6 subnet has no effect: set enable_ipv6: true on the network");
        return new IpamDto
        {
            Driver = ipam.Text("driver"),
            Options = ipam.Map("options"),
            Config = pools.Count > 0 ? pools : null,
        };
    }
}
