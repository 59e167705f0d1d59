namespace Orchestrator.Manager.Api.Networks;

/// <summary>This engine's user-created local networks, such as bridges. For containers, not for services.</summary>
public interface ILocalNetworks
{
    /// <returns>empty if the engine does not respond</returns>
    Task<IReadOnlyList<NetworkDto>> ListAsync(CancellationToken ct);

    /// <summary>Waits until the agent has created a network of the cluster on the engine.</summary>
    /// <returns>false if the engine does not respond, or does not get the network in time</returns>
    Task<bool> WaitForAsync(NetworkId network, TimeProvider time, CancellationToken ct);

    /// <exception cref="ApiException">the engine returns an error or does not respond</exception>
    Task<NetworkCreateResponseDto> CreateAsync(NetworkCreateDto network, CancellationToken ct);

    /// <exception cref="ApiException">the engine returns an error or does not respond</exception>
    Task RemoveAsync(string id, CancellationToken ct);
}
