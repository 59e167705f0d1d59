using System.Net;
using System.Net.Sockets;
using Docker.DotNet;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Wraps Docker.DotNet. Adds API version negotiation, a timeout on every call and actionable errors.</summary>
public sealed class EngineClient(DockerEndpoint endpoint, TimeProvider time) : IDisposable
{
    /// <summary>Engine 20.10: the oldest that is tested.</summary>
    public static readonly Version OldestApi = new(1, 41);

    /// <summary>The newest version this code was written against.</summary>
    public static readonly Version NewestApi = new(1, 50);

    private readonly HttpClient _streams = EngineTransport.CreateHttp(endpoint);

    /// <summary>Null until the API version is negotiated. Reset when the connection fails, because the engine may
    /// return as another version. Reads in progress continue on the old client.</summary>
    private volatile DockerClient? _docker;

    public string Endpoint => endpoint.ToString();

    /// <summary>The timeout of a quick call, which only reads the engine's memory.</summary>
    public TimeSpan ResponseTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The newest API version that both sides support.</summary>
    /// <exception cref="RuntimeException">Unavailable: the engine does not respond, or is incompatible</exception>
    public async ValueTask<Version> NegotiateAsync(CancellationToken ct) =>
        (await GetClientAsync(ct)).Options.ApiVersion!;

    public void Dispose()
    {
        _docker?.Dispose();
        _streams.Dispose();
    }

    /// <exception cref="RuntimeException">timed out, or rejected: see <see cref="EngineFailures.Status"/></exception>
    internal Task<T> RequestAsync<T>(Func<IDockerClient, CancellationToken, Task<T>> call, CancellationToken ct) =>
        RequestAsync(call, TimeSpan.Zero, ct);

    /// <param name="timeout">added to <see cref="ResponseTimeout"/>; infinite if the caller sets the timeout</param>
    internal async Task<T> RequestAsync<T>(
        Func<IDockerClient, CancellationToken, Task<T>> call, TimeSpan timeout, CancellationToken ct)
    {
        var docker = await GetClientAsync(ct);
        try
        {
            return await GuardAsync(token => call(docker, token), timeout, ct);
        }
        catch (RuntimeException e) when (e.Status() == HttpStatusCode.BadRequest)
        {
            await RequireSameVersionAsync(docker, ct);
            throw;
        }
    }

    internal Task RequestAsync(Func<IDockerClient, CancellationToken, Task> call, CancellationToken ct) =>
        RequestAsync(call, TimeSpan.Zero, ct);

    internal Task RequestAsync(
        Func<IDockerClient, CancellationToken, Task> call, TimeSpan timeout, CancellationToken ct) =>
        RequestAsync(
            async (docker, token) =>
            {
                await call(docker, token);
                return true;
            },
            timeout,
            ct);

    internal Task<IList<Engine.ContainerListResponse>> ListContainersAsync(ClusterId cluster, CancellationToken ct) =>
        QueryContainersAsync(new() { All = true, Filters = Filters.Of(("label", [Filters.Label(cluster)])) }, ct);

    internal Task<IList<Engine.ContainerListResponse>> QueryContainersAsync(
        Engine.ContainersListParameters query, CancellationToken ct) =>
        RequestAsync((docker, token) => docker.Containers.ListContainersAsync(query, token), ct);

    /// <param name="query">null for all networks</param>
    internal Task<IList<Engine.NetworkResponse>> QueryNetworksAsync(
        Engine.NetworksListParameters? query, CancellationToken ct) =>
        RequestAsync((docker, token) => docker.Networks.ListNetworksAsync(query, token), ct);

    internal Task<Engine.SystemInfoResponse> GetInfoAsync(CancellationToken ct) =>
        RequestAsync((docker, token) => docker.System.GetSystemInfoAsync(token), ct);

    internal async Task<Engine.ContainerInspectResponse?> FindContainerAsync(string idOrName, CancellationToken ct)
    {
        if (idOrName.Trim('.').Length == 0)
            return null; // an empty or dot segment would change the URL's path
        var segment = Uri.EscapeDataString(idOrName);
        return await FindAsync((docker, token) => docker.Containers.InspectContainerAsync(segment, token), ct);
    }

    internal Task<Engine.ImageInspectResponse?> FindImageAsync(string name, CancellationToken ct) =>
        FindAsync((docker, token) => docker.Images.InspectImageAsync(name, token), ct);

    internal Task<Engine.VolumeResponse?> FindVolumeAsync(string name, CancellationToken ct) =>
        FindAsync((docker, token) => docker.Volumes.InspectAsync(Uri.EscapeDataString(name), token), ct);

    /// <returns>null if the engine has no such object</returns>
    internal async Task<T?> FindAsync<T>(Func<IDockerClient, CancellationToken, Task<T>> call, CancellationToken ct)
        where T : class
    {
        try
        {
            return await RequestAsync(call, ct);
        }
        catch (RuntimeException e) when (e.Status() == HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    /// <summary>For calls that stop or remove an object. Succeeds if the object is missing.</summary>
    internal async Task RequestUnlessMissingAsync(
        Func<IDockerClient, CancellationToken, Task> call, TimeSpan timeout, CancellationToken ct)
    {
        try
        {
            await RequestAsync(call, timeout, ct);
        }
        catch (RuntimeException e) when (e.Status() == HttpStatusCode.NotFound)
        {
        }
    }

    /// <summary>Opens a raw streaming response. Docker.DotNet's readers do not signal its start, and hide the log
    /// message boundaries, which are needed to reassemble long lines.</summary>
    /// <param name="path">the API path, with its query</param>
    /// <returns>closes its connection when it is disposed</returns>
    internal Task<Stream> OpenAsync(string path, CancellationToken ct) => RequestAsync(
        async (docker, token) =>
        {
            var address = new Uri(EngineTransport.Address, $"v{docker.Options.ApiVersion}/{path}");
            var response = await _streams.GetAsync(address, HttpCompletionOption.ResponseHeadersRead, token);
            if (response.IsSuccessStatusCode)
                return await response.Content.ReadAsStreamAsync(token);
            using (response)
            {
                var body = await response.Content.ReadAsStringAsync(token);
                throw response.StatusCode == HttpStatusCode.NotFound
                    ? new DockerContainerNotFoundException(response.StatusCode, body)
                    : new DockerApiException(response.StatusCode, body);
            }
        },
        ct);

    /// <summary>A new connection to the engine's socket, for callers that speak HTTP themselves.</summary>
    /// <exception cref="RuntimeException">Unavailable: nothing listens</exception>
    internal async Task<NetworkStream> ConnectAsync(CancellationToken ct)
    {
        try
        {
            return (NetworkStream)await endpoint.ConnectAsync(ct);
        }
        catch (SocketException e)
        {
            throw ConnectionLost(e);
        }
    }

    internal RuntimeException ConnectionLost(Exception e) => EngineFailures.Unreachable(Endpoint, e);

    private async ValueTask<DockerClient> GetClientAsync(CancellationToken ct) =>
        _docker ??= EngineTransport.CreateClient(endpoint, await ReadVersionAsync(ct));

    private async Task<Version> ReadVersionAsync(CancellationToken ct)
    {
        using var unversioned = EngineTransport.CreateClient(endpoint, api: null);
        var reported = await GuardAsync(unversioned.System.GetVersionAsync, TimeSpan.Zero, ct);
        if (!Version.TryParse(reported.APIVersion, out var newest))
            throw RuntimeException.Unavailable(
                $"the server at {Endpoint} is not a Docker engine: it reports no API version");
        if (newest < OldestApi)
            throw RuntimeException.Unavailable($"the Docker engine at {Endpoint} is too old: "
                + $"it supports API {newest}, but {OldestApi} (Engine 20.10) or newer is required");
        if (Version.TryParse(reported.MinAPIVersion, out var oldest) && oldest > NewestApi)
            throw RuntimeException.Unavailable(
                $"the Docker engine at {Endpoint} is too new for this version of swarmnet: it requires API "
                + $"{oldest} or newer, but swarmnet supports up to {NewestApi}: update swarmnet");
        return newest < NewestApi ? newest : NewestApi;
    }

    /// <summary>Detects an engine that was just replaced by one that rejects the negotiated API version.</summary>
    private async Task RequireSameVersionAsync(DockerClient docker, CancellationToken ct)
    {
        if (await ReadVersionAsync(ct) == docker.Options.ApiVersion)
            return;
        _docker = null;
        throw RuntimeException.Unavailable(
            $"the Docker engine at {Endpoint} has just been replaced by another version");
    }

    private async Task<T> GuardAsync<T>(Func<CancellationToken, Task<T>> work, TimeSpan timeout, CancellationToken ct)
    {
        var limit = timeout == Timeout.InfiniteTimeSpan ? timeout : LongDelay.Capped(timeout + ResponseTimeout);
        using var deadline = new Deadline(limit, time, ct);
        try
        {
            return await work(deadline.Token) ?? throw EngineFailures.Unparsable(Endpoint, null);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw EngineFailures.TimedOut(Endpoint, limit);
        }
        catch (DockerApiException e)
        {
            throw EngineFailures.FromApiError(e);
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            ct.ThrowIfCancellationRequested();
            _docker = null;
            throw EngineFailures.Unreachable(Endpoint, e);
        }
        catch (Exception e) when (e is not (RuntimeException or OperationCanceledException))
        {
            // Docker.DotNet's parsers throw many exception types, for example for an out-of-range image date.
            throw EngineFailures.Unparsable(Endpoint, e);
        }
    }
}
