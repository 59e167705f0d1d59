using Orchestrator.Contracts;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>
/// Networks that people made on this node's own Docker engine, such as bridges, beside those of the cluster. Containers
/// of this host can join them; services cannot.
/// </summary>
public interface ILocalNetworks
{
    /// <returns>none when the engine does not answer</returns>
    Task<IReadOnlyList<NetworkDto>> ListAsync(CancellationToken ct);

    /// <summary>Waits until the agent has created a network of the cluster on the engine.</summary>
    /// <returns>false when the engine does not answer, or does not get the network in time</returns>
    Task<bool> WaitForAsync(NetworkId network, TimeProvider time, CancellationToken ct);

    /// <exception cref="ApiException">the engine refuses, in its words, or does not answer</exception>
    Task<NetworkCreateResponseDto> CreateAsync(NetworkCreateDto network, CancellationToken ct);

    /// <exception cref="ApiException">the engine refuses, in its words, or does not answer</exception>
    Task RemoveAsync(string id, CancellationToken ct);
}
