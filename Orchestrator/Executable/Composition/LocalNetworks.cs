using Microsoft.Extensions.Logging;
using Orchestrator.Contracts;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.Executable.Composition;

internal sealed partial class LocalNetworks(EngineClient engine, ILogger log) : ILocalNetworks, IDisposable
{
    /// <summary>Short, so that a hung engine does not block network listing.</summary>
    public static readonly TimeSpan ListTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Longer than the list timeout, because creating or removing involves a network driver.</summary>
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Long, because the router and the network driver have to start for the first network.</summary>
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    public async Task<bool> WaitForAsync(NetworkId network, TimeProvider time, CancellationToken ct)
    {
        var query = new Engine.NetworksListParameters
        {
            Filters = Filters.Of(("label", [$"{LabelNames.NetworkId}={network.Value}"])),
        };
        try
        {
            for (var start = time.GetTimestamp(); time.GetElapsedTime(start) < WaitTimeout;)
            {
                await Task.Delay(PollInterval, time, ct);
                if (await engine.RequestAsync((docker, token) => docker.Networks.ListNetworksAsync(query, token), ct)
                    is [_, ..])
                    return true;
            }
        }
        catch (RuntimeException)
        {
            // The caller warns its user.
        }
        return false;
    }

    public async Task<IReadOnlyList<NetworkDto>> ListAsync(CancellationToken ct)
    {
        try
        {
            var all = await engine.RequestAsync((docker, token) => docker.Networks.ListNetworksAsync(null, token), ct);
            return [.. all.Where(IsUserDefined).Select(ToDto)];
        }
        catch (RuntimeException e)
        {
            LogNotListed(e.Message);
            return [];
        }
    }

    public Task<NetworkCreateResponseDto> CreateAsync(NetworkCreateDto network, CancellationToken ct) =>
        RequestAsync(async (docker, token) =>
        {
            var created = await docker.Networks.CreateNetworkAsync(ToEngine(network), token);
            return new NetworkCreateResponseDto { Id = created.ID, Warning = created.Warning ?? "" };
        }, ct);

    public Task RemoveAsync(string id, CancellationToken ct) => RequestAsync(async (docker, token) =>
    {
        await docker.Networks.DeleteNetworkAsync(id, token);
        return true;
    }, ct);

    public void Dispose() => engine.Dispose();

    private async Task<T> RequestAsync<T>(
        Func<Docker.DotNet.IDockerClient, CancellationToken, Task<T>> request, CancellationToken ct)
    {
        try
        {
            return await engine.RequestAsync(request, ChangeTimeout, ct);
        }
        catch (RuntimeException e)
        {
            throw e.Status() is { } status
                ? new ApiException((int)status, e.Message)
                : ApiException.Unavailable(e.Message);
        }
    }

    /// <summary>Excludes the engine's predefined networks and those that back a cluster network.</summary>
    private static bool IsUserDefined(Engine.NetworkResponse network) => network.Scope == "local"
        && !NodeNetworks.Has(network.Name)
        && network.Labels?.ContainsKey(LabelNames.ClusterId) != true;

    private static NetworkDto ToDto(Engine.NetworkResponse network) => new()
    {
        Name = network.Name,
        Id = network.ID,
        Created = new DateTimeOffset(DateTime.SpecifyKind(network.Created, DateTimeKind.Utc)),
        Scope = network.Scope,
        Driver = network.Driver,
        EnableIpv4 = true,
        EnableIpv6 = network.EnableIPv6,
        Ipam = new IpamDto
        {
            Driver = network.IPAM?.Driver,
            Options = network.IPAM?.Options?.ToDictionary(),
            Config = [.. (network.IPAM?.Config ?? []).Select(ToDto)],
        },
        Internal = network.Internal,
        Attachable = network.Attachable,
        ConfigFrom = new ConfigFromDto { Network = network.ConfigFrom?.Network ?? "" },
        ConfigOnly = network.ConfigOnly,
        Containers = ImmutableDictionary<string, NetworkContainerDto>.Empty,
        Options = network.Options?.ToDictionary(),
        Labels = network.Labels?.ToDictionary(),
    };

    private static IpamPoolDto ToDto(Engine.IPAMConfig pool) => new()
    {
        Subnet = pool.Subnet,
        IpRange = pool.IPRange,
        Gateway = pool.Gateway,
        AuxiliaryAddresses = pool.AuxAddress?.ToDictionary(),
    };

    private static Engine.NetworksCreateParameters ToEngine(NetworkCreateDto network) => new()
    {
        Name = network.Name ?? "",
        Driver = network.Driver ?? "",
        Scope = network.Scope ?? "",
        EnableIPv4 = network.EnableIpv4,
        EnableIPv6 = network.EnableIpv6,
        IPAM = network.Ipam is not { } ipam ? null : new Engine.IPAM
        {
            Driver = ipam.Driver ?? "",
            Options = ipam.Options?.ToDictionary(),
            Config = [.. (ipam.Config ?? []).Select(ToEngine)],
        },
        Internal = network.Internal,
        Attachable = network.Attachable,
        ConfigOnly = network.ConfigOnly,
        ConfigFrom = network.ConfigFrom?.Network is { Length: > 0 } other
            ? new Engine.ConfigReference { Network = other } : null,
        Options = network.Options?.ToDictionary(),
        Labels = network.Labels?.ToDictionary(),
    };

    private static Engine.IPAMConfig ToEngine(IpamPoolDto pool) => new()
    {
        Subnet = pool.Subnet,
        IPRange = pool.IpRange,
        Gateway = pool.Gateway,
        AuxAddress = pool.AuxiliaryAddresses?.ToDictionary(),
    };

    [LoggerMessage(LogLevel.Warning, "The networks of this host's engine are omitted from the list: {Reason}")]
    private partial void LogNotListed(string reason);
}
