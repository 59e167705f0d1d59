using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Logs;
using Orchestrator.Client.Syntax;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>
/// API calls to a manager of Docker's Swarm mode. Specs are edited as JSON, so that no field is lost. A reader is a
/// temporary service through which the import reads secrets.
/// </summary>
internal sealed class OldSwarmClient(ApiAddress address, TimeProvider clock) : IDisposable
{
    public const string ReaderLabel = "com.swarmnet.import.reader";

    private const int MaxUpdateAttempts = 10;

    private readonly ApiClient _api = new(address, clock);

    public bool IsUnencrypted => address is { IsTcp: true, Transport: null }
        && !new Uri($"http://{address.Authority}").IsLoopback;

    public Task<OldSwarm> ReadAsync(CancellationToken ct) => CallAsync(async () =>
    {
        var info = (await _api.GetJsonAsync("/info", ct))["Swarm"];
        if (info?["Cluster"] is not { } cluster || (bool?)info["ControlAvailable"] != true)
            throw new CliException(ExitCode.Unreachable, "the engine is not a manager in Swarm mode");
        var listed = await _api.GetDocumentAsync("/services", () => WireJson.Default.IReadOnlyListServiceDto, ct);
        var all = listed.Read()
            .Zip(listed.Json.AsArray(), (dto, json) => new OldService(dto, json!["Spec"]!.AsObject()))
            .Where(service => service.Spec.TaskTemplate?.ContainerSpec is not null).ToList();
        var services = all.FindAll(service => !IsReader(service.Spec));
        var networks = (await _api.ListNetworksAsync(null, ct)).ToList();
        // The list omits the swarm's own records of "host" and "bridge".
        foreach (var id in services.SelectMany(x => x.Networks).Select(x => x.Target ?? "").Distinct())
            if (!networks.Exists(x => x.Id == id || x.Name == id) && await FindNetworkAsync(id, ct) is { } found)
                networks.Add(found);
        var plugins = await _api.ListServicesAsync(FilterSyntax.ToJson([new("runtime", "plugin")]), false, ct);
        var settings = cluster["Spec"]?.Deserialize(WireJson.Default.SwarmSpecDto);
        return new OldSwarm
        {
            NodeId = (string?)info["NodeID"] ?? "",
            DataPort = (uint?)cluster["DataPathPort"] is > 0 and var port ? port : Core.Model.Defaults.DataPort,
            LogDriver = settings?.TaskDefaults?.LogDriver,
            TaskHistoryLimit = settings?.Orchestration?.TaskHistoryRetentionLimit,
            Services = services,
            SecretReaders = [.. all.Except(services).Select(service => service.Name)],
            PluginServices =
            [
                .. plugins.Where(x => x.Spec.TaskTemplate?.ContainerSpec is null).Select(x => x.Spec.Name!),
            ],
            Networks = networks,
            Nodes = await _api.ListNodesAsync(null, ct),
            Tasks = await _api.ListTasksAsync([], ct),
            Attachments = await _api.ListTasksAsync([new("runtime", "attachment")], ct),
            Secrets = await _api.ListFilesAsync(SecretOrConfigClient.Secret, null, ct),
            Configs = await _api.ListFilesAsync(SecretOrConfigClient.Config, null, ct),
        };
    });

    public Task<OldSwarm> ReadTasksAsync(CancellationToken ct) => CallAsync(async () => new OldSwarm
    {
        Nodes = await _api.ListNodesAsync(null, ct), Tasks = await _api.ListTasksAsync([], ct),
    });

    public async Task<JsonObject> ReadSpecAsync(string id, CancellationToken ct) =>
        (await GetAsync("services", id, ct))["Spec"]!.AsObject();

    /// <summary>Keeps the stored registry credentials. Retries version conflicts, which Swarm causes too.</summary>
    public Task ChangeServiceAsync(string id, Func<JsonObject, JsonObject> change, CancellationToken ct) =>
        ChangeAsync("services", id, change, ct);

    /// <summary>Pauses and labels these nodes, then resumes the other nodes that have the label.</summary>
    public async Task PauseOnlyAsync(IReadOnlyCollection<string> ids, CancellationToken ct)
    {
        var nodes = await CallAsync(() => _api.ListNodesAsync(null, ct));
        foreach (var node in nodes.Where(node => ids.Contains(node.Id) && node.Spec.Availability == "active"))
            await ChangeAsync("nodes", node.Id, spec =>
            {
                spec["Availability"] = "pause";
                (spec["Labels"] ??= new JsonObject())[ObjectPlan.PausedLabel] = "true";
                return spec;
            }, ct);
        foreach (var node in nodes)
            if (!ids.Contains(node.Id) && node.Spec.Labels?.ContainsKey(ObjectPlan.PausedLabel) == true)
                await ChangeAsync("nodes", node.Id, spec =>
                {
                    if ((string?)spec["Availability"] == "pause")
                        spec["Availability"] = "active";
                    spec["Labels"]?.AsObject().Remove(ObjectPlan.PausedLabel);
                    return spec;
                }, ct);
    }

    public Task ResumeNodesAsync(CancellationToken ct) => PauseOnlyAsync([], ct);

    public Task<string> CreateSecretReaderAsync(ServiceSpecDto spec, CancellationToken ct) =>
        CallAsync(async () => (await _api.CreateServiceAsync(spec, null, ct)).Id);

    /// <summary>Readers are the only objects that an import removes from the old swarm.</summary>
    public Task RemoveSecretReadersAsync(CancellationToken ct) => CallAsync(async () =>
    {
        var filter = FilterSyntax.ToJson([new("label", ReaderLabel)]);
        foreach (var reader in await _api.ListServicesAsync(filter, withStatus: false, ct))
            if (IsReader(reader.Spec))
                await _api.RemoveServiceAsync(reader.Id, ct);
        return true;
    });

    /// <summary>The output of an exec goes only to its client, never to the container's log.</summary>
    /// <returns>null if the file cannot be read</returns>
    public Task<byte[]?> ReadFileAsync(string container, string path, CancellationToken ct) => CallAsync(async () =>
    {
        var request = new JsonObject { ["AttachStdout"] = true, ["Cmd"] = new JsonArray("cat", path) };
        // The response has the same field as that for a new secret.
        var exec = await _api.PostAsync(
            ApiQuery.Path("containers", container, "/exec"), Body(request), WireJson.Default.TaskFileCreateResponseDto,
            ct);
        using MemoryStream frames = new(), content = new();
        await _api.DownloadAsync(ApiQuery.Path("exec", exec.Id, "/start"), Body(new JsonObject()), frames, ct);
        frames.Position = 0;
        await foreach (var frame in LogFrameReader.ReadAsync(frames, ct))
            if (frame.Stream == ReceivedStream.Out)
                content.Write(frame.Text.Span);
        var ended = await _api.GetJsonAsync(ApiQuery.Path("exec", exec.Id, "/json"), ct);
        return (int?)ended["ExitCode"] == 0 && content.Length > 0 ? content.ToArray() : null;
    });

    public void Dispose()
    {
        _api.Dispose();
        address.Transport?.Dispose();
    }

    private static bool IsReader(ServiceSpecDto spec) => spec.Labels?.ContainsKey(ReaderLabel) == true;

    private static ApiBody Body(JsonObject json) => new(Encoding.UTF8.GetBytes(json.ToJsonString()));

    private Task<JsonNode> GetAsync(string collection, string id, CancellationToken ct) =>
        CallAsync(() => _api.GetJsonAsync(ApiQuery.Path(collection, id), ct));

    private async Task ChangeAsync(
        string collection, string id, Func<JsonObject, JsonObject> change, CancellationToken ct)
    {
        for (var attempt = 1; ; attempt++)
        {
            var current = await GetAsync(collection, id, ct);
            var path = ApiQuery.With(
                ApiQuery.Path(collection, id, "/update"), ApiQuery.Version((ulong?)current["Version"]?["Index"] ?? 0));
            var body = Body(change(current["Spec"]!.AsObject()));
            try
            {
                await _api.PostAsync(path, body, ct);
                return;
            }
            catch (CliException e)
            {
                var retries = e.Code == ErrorCodes.VersionConflict && attempt < MaxUpdateAttempts;
                if (!retries)
                    throw WrapError(e, isTransient: false); // the update may have been applied
            }
        }
    }

    private Task<NetworkDto?> FindNetworkAsync(string id, CancellationToken ct) =>
        OptionalCall.TryAsync(() => _api.GetClusterNetworkAsync(id, ct), e => e.Status == 404);

    private async Task<T> CallAsync<T>(Func<Task<T>> call)
    {
        try
        {
            return await call();
        }
        catch (CliException e)
        {
            throw WrapError(e, e.IsTransient);
        }
    }

    /// <summary>Replaces the text of a transport error (no HTTP status), which is about a swarmnet daemon.</summary>
    private CliException WrapError(CliException error, bool isTransient) => error is { Status: null, Where: not null }
        ? new(error.ExitCode, "the request to the old swarm's Docker engine failed", error.Where,
            $"Check --from and its certificates, as with: docker -H {address} info") { IsTransient = isTransient }
        : new(error.ExitCode, $"old swarm: {error.Message}", $"at {address}", error.Status is null ? error.Fix : null)
        {
            IsTransient = isTransient,
        };
}
