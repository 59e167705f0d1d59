using System.Net;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.Executable.Composition;

internal static class NodeSetup
{
    /// <exception cref="ApiException">an address is malformed, or the user must specify one</exception>
    public static AddressChoice ChooseAddresses(
        string listen, string advertise, HostContext context) => AsBadRequest(() =>
    {
        var requested = advertise.Length > 0 ? advertise : context.Options.Advertise;
        return AddressChoice.From(listen, requested, context.Options.Listen, AddressChoice.OfThisHost());
    });

    /// <exception cref="ApiException">this host has no such address</exception>
    public static string ChooseDataAddress(string text) =>
        AsBadRequest(() => AddressChoice.DataAddress(text, AddressChoice.OfThisHost()));

    /// <summary>For a joining host. Returns null if the address is to be detected later.</summary>
    /// <exception cref="ApiException">an address is malformed</exception>
    public static AddressChoice? ChooseForJoin(string listen, string advertise, HostContext context)
    {
        if (advertise.Length > 0)
            return ChooseAddresses(listen, advertise, context);
        _ = AsBadRequest(() => AddressChoice.ResolveListen(listen, context.Options.Listen, AddressChoice.OfThisHost()));
        return null;
    }

    private static T AsBadRequest<T>(Func<T> parse)
    {
        try
        {
            return parse();
        }
        catch (FormatException exception)
        {
            throw ApiException.Bad(exception.Message);
        }
    }

    /// <exception cref="ApiException">the requested runtime does not respond</exception>
    public static async Task<string> ChooseRuntimeAsync(HostContext context, CancellationToken ct)
    {
        try
        {
            return await RuntimeFactory.ChooseAsync(context, ct);
        }
        catch (RuntimeException exception)
        {
            throw ApiException.Unavailable($"{exception.Message} Start the engine, or start the daemon with "
                + "--runtime process to run tasks without one");
        }
    }

    /// <summary>The state to persist for a new manager.</summary>
    /// <param name="listening">the bound endpoint, with the actual port</param>
    public static StoredNode StateOf(
        NodeIdentity identity, AddressChoice chosen, IPEndPoint listening, string runtime) => new()
    {
        NodeId = identity.NodeId.Value,
        ClusterId = identity.ClusterId.Value,
        Manager = true,
        ListenAddress = listening.ToString(),
        AdvertiseAddress = chosen.AdvertisedFrom(listening),
        Runtime = runtime,
    };

    /// <summary>The record of the manager that creates or restores a cluster. Its agent reports the rest.</summary>
    public static Node FirstManager(NodeId id, string managerAddress, string runtime, HostContext context) => new()
    {
        Id = id,
        Meta = ObjectMeta.New(context.Now),
        Spec = new NodeSpec { Role = NodeRole.Manager },
        Description = new NodeDescription { Hostname = context.Options.Hostname, Runtime = runtime },
        Status = new NodeStatus { Since = context.Now },
        ManagerAddress = managerAddress,
    };

    /// <summary>
    /// The daemon's advertise address overrides the stored one. A manager that listened on only its advertised address
    /// follows it to another address of this host; any other keeps its listen address.
    /// </summary>
    /// <exception cref="OptionException">a stored address is damaged, or the setting cannot be used</exception>
    public static AddressChoice AddressesOf(StoredNode state, DaemonOptions options)
    {
        var listen = AddressIn(state.ListenAddress, "listen");
        if (options.Advertise.Length == 0)
            return new AddressChoice(listen, AddressIn(state.AdvertiseAddress, "advertise"));
        try
        {
            var host = AddressChoice.OfThisHost();
            var chosen = AddressChoice.From("", options.Advertise, listen, host);
            var address = chosen.Advertise.Address;
            var follows = IPEndPoint.TryParse(state.AdvertiseAddress, out var former)
                && former.Address.Equals(listen.Address)
                && (IPAddress.IsLoopback(address) || host.Any(own => own.Address.Equals(address)));
            return follows ? chosen with { Listen = new IPEndPoint(address, listen.Port) } : chosen;
        }
        catch (FormatException exception)
        {
            throw new OptionException(exception.Message);
        }
    }

    private static IPEndPoint AddressIn(string stored, string use) =>
        IPEndPoint.TryParse(stored, out var address)
            ? address
            : throw new OptionException(
                $"node.json has an invalid {use} address '{stored}': restore the file from a backup");

    /// <exception cref="OptionException">the identity is damaged or missing</exception>
    public static NodeIdentity Load(IdentityDirectory identities, string dataDirectory)
    {
        try
        {
            return identities.Load()
                ?? throw new OptionException(
                    "this host is a node of a cluster, but its certificate is missing: restore "
                    + $"{dataDirectory} from a backup, or remove it and join again");
        }
        catch (InvalidDataException exception)
        {
            throw new OptionException(exception.Message);
        }
    }
}
