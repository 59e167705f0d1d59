using System.Net;
using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

internal sealed class ServiceConnections
{
    private const string Mode = "network_mode";
    private const string Networks = "networks";
    private const string ServicePrefix = "service:";

    /// <summary>Node-local networks, which have no service discovery.</summary>
    private static readonly string[] NodeLocal = ["host", "bridge", "none"];

    public IReadOnlyList<NetworkAttachmentDto>? Attachments { get; private init; }

    public IReadOnlyList<PortConfigDto>? Ports { get; private init; }

    /// <summary>The label for <c>network_mode: service:NAME</c>, if that mode is set.</summary>
    public ImmutableArray<KeyValuePair<string, string>> Labels { get; private init; } = [];

    /// <summary>The network settings that would isolate the service, and are not applied. In place of any mode but
    /// <c>host</c> and <c>bridge</c>, the service would get networks that its file does not give it.</summary>
    public IEnumerable<string> UnappliedKeysOf(Section service, Stack stack)
    {
        if (ModeOf(service, stack.Services) is { } mode and not ("" or "default" or "host" or "bridge")
            && (ListsNetworks(service) || !IsSupported(mode)))
            yield return Mode;
        if (NetworksOf(service, stack.Services).Any(stack.Networks.LosesIsolation))
            yield return "driver_opts";
        var opensPort = Ports?.Any(port => !IPAddress.TryParse(port.HostIp, out var ip) || !IPAddress.IsLoopback(ip));
        if (opensPort == true && stack.Semantics != Semantics.Swarm
            && NetworksOf(service, stack.Services).All(stack.Networks.IsInternalBridge))
            yield return "internal";
    }

    public static ServiceConnections Of(string key, Section service, Stack stack)
    {
        var ports = ServicePorts.Of(service, stack.IsCompose);
        var mode = ModeOf(service, stack.Services);
        if (mode is null or "default" || !AcceptModeOrWarn(mode, service))
            return new ServiceConnections { Attachments = Attach(key, service, stack), Ports = ports };
        if (ports is not null)
            service.Warning("ports", mode == "host"
                ? "has no effect: with network_mode: host, the task already uses the node's ports"
                : $"has no effect with network_mode: {Excerpt.Of(mode)}");
        if (NodeLocal.Contains(mode))
            return new ServiceConnections { Attachments = [new NetworkAttachmentDto { Target = mode }] };
        var other = mode[ServicePrefix.Length..];
        if (stack.Services.ProblemOf(other) is { } problem)
        {
            service.Error(Mode, problem);
            return new ServiceConnections();
        }
        var label = KeyValuePair.Create(ServiceOptions.NetworkFrom.Label, stack.Naming.HostNameOf(other));
        return new ServiceConnections { Labels = [label] };
    }

    public static IEnumerable<string> NetworksOf(Section service, ServiceSelection services)
    {
        if (ListsNetworks(service))
            return service.Children(Networks).Select(network => network.Key);
        return ModeOf(service, services) is { } mode && IsSupported(mode) ? [] : [StackNetworks.Default];
    }

    /// <summary><c>container:NAME</c> equals <c>service:</c> if a service has that container name.</summary>
    private static string? ModeOf(Section service, ServiceSelection services)
    {
        var mode = service.Text(Mode);
        if (mode?.Split(':', 2) is not ["container", var name])
            return mode;
        var owner = services.Enabled.FirstOrDefault(other => other.Value.Text(StackAliases.ContainerName) == name).Key;
        return owner is null ? mode : ServicePrefix + owner;
    }

    private static bool IsSupported(string mode) =>
        NodeLocal.Contains(mode) || mode.StartsWith(ServicePrefix, StringComparison.Ordinal);

    private static bool ListsNetworks(Section service) =>
        service.Find(Networks) is not (null or YamlList { Items.IsEmpty: true } or YamlMap { Entries.IsEmpty: true });

    private static bool AcceptModeOrWarn(string mode, Section service)
    {
        var hasNetworks = ListsNetworks(service);
        if (!hasNetworks && IsSupported(mode))
            return true;
        var problem = hasNetworks
            ? "it cannot be combined with networks. Remove one of the two keys"
            : "the supported values are host, none, bridge and service:NAME";
        service.Warning(Mode, $"{Excerpt.Of(mode)} has no effect: {problem}");
        return false;
    }

    private static IReadOnlyList<NetworkAttachmentDto> Attach(string key, Section service, Stack stack)
    {
        var attachments = new List<NetworkAttachmentDto>();
        foreach (var (network, options) in service.Children(Networks))
        {
            var aliases = options.List("aliases");
            var driverOptions = options.Map("driver_opts");
            foreach (var addressKey in new[] { "ipv4_address", "ipv6_address", "link_local_ips", "mac_address" })
                options.Ignore(addressKey, "the managers assign the addresses of tasks. Use the service name to reach "
                    + "them");
            foreach (var orderKey in new[] { "priority", "gw_priority", "interface_name" })
                options.Ignore(orderKey, "nodes attach the networks of a task in order of name");
            options.ReportUnknownKeys();
            if (stack.Networks.Use(network, options.Location, service.PathOf(Networks)) is { } name)
                attachments.Add(Attach(name, key, aliases, stack.Services.Aliases.Of(key, network), driverOptions));
        }
        if (!ListsNetworks(service)
            && stack.Networks.Use(StackNetworks.Default, service.Location, service.Path) is { } defaultName)
            attachments.Add(
                Attach(defaultName, key, null, stack.Services.Aliases.Of(key, StackNetworks.Default), null));
        foreach (var duplicates in attachments.GroupBy(entry => entry.Target).Where(group => group.Count() > 1))
            service.Error(Networks,
                $"{duplicates.Count()} entries refer to the network {duplicates.Key}: keep only one");
        return [.. attachments.OrderBy(attachment => attachment.Target, StringComparer.Ordinal)];
    }

    private static NetworkAttachmentDto Attach(
        string name, string key, IReadOnlyList<string>? aliases, IEnumerable<string> impliedAliases,
        IReadOnlyDictionary<string, string>? options) => new()
        {
            Target = name,
            Aliases = NodeLocal.Contains(name) ? aliases : [.. aliases ?? [], key, .. impliedAliases],
            DriverOpts = options,
        };
}
