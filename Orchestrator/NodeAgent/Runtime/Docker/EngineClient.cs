using System.Net;
using System.Net.Sockets;
using Docker.DotNet;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// Docker.DotNet's client of one engine, and what it leaves to its user: an API version that both sides speak, a limit
/// in time for every call, and failures that a task and a user can do something with.
/// </summary>
public sealed class EngineClient(DockerEndpoint endpoint, TimeProvider time) : IDisposable
{
    /// <summary>Engine 20.10: the oldest that is tested.</summary>
    public static readonly Version OldestApi = new(1, 41);

    /// <summary>The newest version this code was written against.</summary>
    public static readonly Version NewestApi = new(1, 50);

    private readonly HttpClient _streams = EngineTransport.CreateHttp(endpoint);

    /// <summary>
    /// null until an engine has said what it speaks; forgotten when it goes away, for it may come back as another.
    /// Whoever still reads from a forgotten one reads on.
    /// </summary>
    private volatile DockerClient? _docker;

    public string Endpoint => endpoint.ToString();

    /// <summary>How long a quick call may take: anything that only reads the engine's memory.</summary>
    public TimeSpan AnswerTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The API version both sides speak.</summary>
    /// <exception cref="RuntimeException">Unavailable: no engine answers, or none that can be used</exception>
    public async ValueTask<Version> NegotiateAsync(CancellationToken ct) =>
        (await AgreeAsync(ct)).Options.ApiVersion!;

    public void Dispose()
    {
        _docker?.Dispose();
        _streams.Dispose();
    }

    /// <exception cref="RuntimeException">
    /// no answer in time; or the engine refused: <see cref="EngineFailures.Status"/> tells how
    /// </exception>
    internal Task<T> AskAsync<T>(Func<IDockerClient, CancellationToken, Task<T>> question, CancellationToken ct) =>
        AskAsync(question, TimeSpan.Zero, ct);

    /// <param name="patience">beyond <see cref="AnswerTimeout"/>; infinite: the caller sets the limit</param>
    internal async Task<T> AskAsync<T>(
        Func<IDockerClient, CancellationToken, Task<T>> question, TimeSpan patience, CancellationToken ct)
    {
        var docker = await AgreeAsync(ct);
        try
        {
            return await GuardAsync(token => question(docker, token), patience, ct);
        }
        catch (RuntimeException e) when (e.Status() == HttpStatusCode.BadRequest)
        {
            await RequireSameAsync(docker, ct);
            throw;
        }
    }

    internal Task AskAsync(Func<IDockerClient, CancellationToken, Task> question, CancellationToken ct) =>
        AskAsync(question, TimeSpan.Zero, ct);

    internal Task AskAsync(
        Func<IDockerClient, CancellationToken, Task> question, TimeSpan patience, CancellationToken ct) =>
        AskAsync(
            async (docker, token) =>
            {
                await question(docker, token);
                return true;
            },
            patience,
            ct);

    /// <summary>Containers of the cluster, whatever their state.</summary>
    internal Task<IList<Engine.ContainerListResponse>> ListContainersAsync(ClusterId cluster, CancellationToken ct)
    {
        var ours = new Engine.ContainersListParameters
        {
            All = true, Filters = Filters.Of(("label", [Filters.Label(cluster)])),
        };
        return AskAsync((docker, token) => docker.Containers.ListContainersAsync(ours, token), ct);
    }

    /// <returns>null: there is none</returns>
    internal async Task<Engine.ContainerInspectResponse?> FindContainerAsync(string idOrName, CancellationToken ct)
    {
        if (idOrName.Trim('.').Length == 0)
            return null; // such a part of a URL leads elsewhere
        var part = Uri.EscapeDataString(idOrName);
        try
        {
            return await AskAsync((docker, token) => docker.Containers.InspectContainerAsync(part, token), ct);
        }
        catch (RuntimeException e) when (e.Status() == HttpStatusCode.NotFound)
        {
            return null;
        }
    }

    /// <summary>
    /// An answer that goes on, just as the engine writes it. The package's own readers do not tell when the engine has
    /// answered, and hide where messages of a log end, without which long lines cannot be put together.
    /// </summary>
    /// <param name="path">of the engine's API, with its query</param>
    /// <returns>closes its connection when it is disposed</returns>
    internal Task<Stream> OpenAsync(string path, CancellationToken ct) => AskAsync(
        async (docker, token) =>
        {
            var address = new Uri(EngineTransport.Address, $"v{docker.Options.ApiVersion}/{path}");
            var response = await _streams.GetAsync(address, HttpCompletionOption.ResponseHeadersRead, token);
            if (response.IsSuccessStatusCode)
                return await response.Content.ReadAsStreamAsync(token);
            using (response)
            {
                var why = await response.Content.ReadAsStringAsync(token);
                throw response.StatusCode == HttpStatusCode.NotFound
                    ? new DockerContainerNotFoundException(response.StatusCode, why)
                    : new DockerApiException(response.StatusCode, why);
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
            throw Lost(e);
        }
    }

    /// <summary>Maps a failure while reading on in a stream.</summary>
    internal RuntimeException Lost(Exception e) => EngineFailures.Unreachable(Endpoint, e);

    private async ValueTask<DockerClient> AgreeAsync(CancellationToken ct) =>
        _docker ??= EngineTransport.CreateClient(endpoint, await AskVersionAsync(ct));

    private async Task<Version> AskVersionAsync(CancellationToken ct)
    {
        using var unversioned = EngineTransport.CreateClient(endpoint, api: null);
        var said = await GuardAsync(unversioned.System.GetVersionAsync, TimeSpan.Zero, ct);
        if (!Version.TryParse(said.APIVersion, out var newest))
            throw Unusable($"the server at {Endpoint} is not a Docker engine: it reports no API version");
        if (newest < OldestApi)
            throw Unusable($"the Docker engine at {Endpoint} is too old: it supports API {newest}, but {OldestApi} "
                + "(Engine 20.10) or newer is required");
        if (Version.TryParse(said.MinAPIVersion, out var oldest) && oldest > NewestApi)
            throw Unusable($"the Docker engine at {Endpoint} is too new for this version of swarmnet: it requires API "
                + $"{oldest} or newer, but swarmnet supports up to {NewestApi}: update swarmnet");
        return newest < NewestApi ? newest : NewestApi;
    }

    /// <summary>An engine that was replaced in a moment says that it does not speak the version agreed on.</summary>
    private async Task RequireSameAsync(DockerClient docker, CancellationToken ct)
    {
        if (await AskVersionAsync(ct) == docker.Options.ApiVersion)
            return;
        _docker = null;
        throw Unusable($"the Docker engine at {Endpoint} has just been replaced by another version");
    }

    private async Task<T> GuardAsync<T>(Func<CancellationToken, Task<T>> work, TimeSpan patience, CancellationToken ct)
    {
        var limit = patience == Timeout.InfiniteTimeSpan ? patience : LongWait.Capped(patience + AnswerTimeout);
        using var deadline = new CancellationTokenSource(limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, deadline.Token);
        try
        {
            return await work(either.Token) ?? throw EngineFailures.NotUnderstood(Endpoint, null);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw EngineFailures.Silent(Endpoint, limit);
        }
        catch (DockerApiException e)
        {
            throw EngineFailures.Refused(e);
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            ct.ThrowIfCancellationRequested();
            _docker = null;
            throw EngineFailures.Unreachable(Endpoint, e);
        }
        catch (Exception e) when (e is not (RuntimeException or OperationCanceledException))
        {
            // The package's readers fail in many ways, such as at the date of an image that is before all dates.
            throw EngineFailures.NotUnderstood(Endpoint, e);
        }
    }

    private static RuntimeException Unusable(string message) => new(RuntimeFailure.Unavailable, message);
}
