using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Runtime.InteropServices;
using System.Text.Json;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Audit;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Services;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>One API request of a stack deployment, which is a batch of such requests. The route's handler runs on a
/// private copy of the state, and the changes of the whole batch are later committed as one transaction. This class
/// adds the IDs and versions that a client would learn from earlier responses. A request's action names its route by
/// verb and object kind, such as <c>update secret</c>.</summary>
internal sealed class StagedRequest(
    HttpContext outer, DeploymentRoutes routes, DeploymentRequestDto request, bool withPlacement)
{
    private readonly Caller _caller = Caller.Of(outer).In(request.Namespace);
    private readonly DeploymentResultDto _result = new();

    public string Name { get; } = request.Name ?? "";

    /// <summary>Decided from the caller's roles alone. A denied request must neither read nor change the state. The
    /// update of a service begins with a comparison, and needs its own permission only if there is a change.</summary>
    public ApiException? Denial { get; } = routes.DenialOf(
        Caller.Of(outer).In(request.Namespace),
        request.Action == DeploymentRoutes.UpdateService ? DeploymentRoutes.CompareService : request.Action ?? "");

    public string Namespace => Namespaces.ToStored(_caller.Namespace);

    public bool WritesService => request.Action is DeploymentRoutes.CreateService or DeploymentRoutes.UpdateService;

    /// <inheritdoc cref="DeploymentRequestDto.Unchanged"/>
    public bool IsUnchanged => request is { Action: DeploymentRoutes.UpdateService, Unchanged: true };

    /// <summary>False for a request that creates or updates a namespace.</summary>
    public bool IsInNamespace => PermissionCatalog.IsNamespaced(Permission);

    private Permission Permission => routes.Find(request.Action ?? "").Metadata.GetRequiredMetadata<Permission>();

    public DeploymentWrite ToWrite(CancellationToken ct) => new(Name, dryRun => RunAsync(dryRun, ct))
    {
        Namespace = Namespace, Phase = request.Phase ?? DeploymentPhases.Change, After = request.After ?? [],
        IsOptional = request.Optional,
        RemovedKind = Denial is null && request.Action?.Split(' ') is ["remove", var kind] ? kind : null,
    };

    /// <summary>The audit entry that the request would get on its own route.</summary>
    public AuditPart ToAuditPart(int status)
    {
        var endpoint = routes.Find(request.Action!);
        var path = endpoint.RoutePattern.RawText!.Replace("{id}", Name, StringComparison.Ordinal)
            .Replace("{name}", Name, StringComparison.Ordinal);
        return new(Permission, _caller.Namespace, Name, $"{DeploymentRoutes.MethodOf(endpoint)} {path}", status);
    }

    /// <summary>Runs after the commit: adds the request to the audit log, and checks a new backup policy.</summary>
    public async Task CompleteAsync(ManagerContext manager, CancellationToken ct)
    {
        if (_result.Skipped || Permission.Verb == Verb.Plan)
            return;
        manager.Audit?.Parts.Add(ToAuditPart(StatusCodes.Status200OK));
        if (request.Action != DeploymentRoutes.SetBackupPolicy)
            return;
        var scoped = manager with { Caller = _caller };
        var state = scoped.State;
        if (state.BackupPolicyNamed(Namespace, Name) is { } policy)
            _result.Warnings = [.. await BackupDiagnosis.WarningsAsync(scoped, state, policy, ct)];
    }

    private async Task RunAsync(ManagerContext dryRun, CancellationToken ct)
    {
        if (Denial is not null)
            throw Denial;
        if (request.Action == DeploymentRoutes.UpdateService)
            _result.Skipped = await CanSkipUpdateAsync(dryRun, ct);
        if (_result.Skipped)
            return;
        if (request.Action == DeploymentRoutes.CreateService && withPlacement)
            _result.Placement = JsonSerializer.Deserialize(
                await CallAsync(dryRun, DeploymentRoutes.PlaceService, ct), WireJson.Default.PlacementPlanDto);
        RecordResponse(await CallAsync(dryRun, request.Action ?? "", ct));
    }

    /// <summary>A client would not send an unchanged service, so its update needs no authorization or review.</summary>
    private async Task<bool> CanSkipUpdateAsync(ManagerContext dryRun, CancellationToken ct)
    {
        if (IsUnchanged)
            return true;
        var comparison = await CallAsync(dryRun, DeploymentRoutes.CompareService, ct);
        return !request.Force
            && JsonSerializer.Deserialize(comparison, WireJson.Default.ServiceChangeDto)!.Changes.Count == 0;
    }

    private void RecordResponse(byte[] body)
    {
        if (WritesService)
            _result.Warnings = JsonSerializer.Deserialize(body, WireJson.Default.ServiceUpdateResponseDto)!.Warnings;
        else if (request.Action == DeploymentRoutes.BindPaths) // pins services to the nodes of their bind mounts
            _result.Paths = JsonSerializer.Deserialize(body, PathJson.Wire.BoundPathsDto);
        else if (request.Action == DeploymentRoutes.CreateNetwork
            && JsonSerializer.Deserialize(body, WireJson.Default.NetworkCreateResponseDto)!.Warning is [_, ..] text)
            _result.Warnings = [text];
    }

    /// <summary>Call only for an accepted request, because the result reveals the service's changes.</summary>
    public DeploymentResultDto ResultBetween(StateSnapshot before, StateSnapshot after)
    {
        if (request.Action == DeploymentRoutes.UpdateService && before.In(Namespace).ServiceNamed(Name) is { } old
            && after.Service(old.Id) is { } next)
            _result.Change = RevisionMapper.ToDto(after, old, next, warnings: null);
        return _result;
    }

    private async Task<byte[]> CallAsync(ManagerContext dryRun, string action, CancellationToken ct)
    {
        var endpoint = routes.Find(action);
        if (routes.DenialOf(_caller, action) is { } denial)
            throw denial;
        var http = NewHttpContext(dryRun, endpoint, ct);
        using var response = new MemoryStream();
        http.Response.Body = response;
        await endpoint.RequestDelegate!(http);
        await http.Response.CompleteAsync();
        if (http.Response.Headers[WarningHeader.Name] is { Count: > 0 } warnings)
            _result.Warnings = [.. WarningHeader.Decode(warnings.OfType<string>())];
        return response.ToArray();
    }

    /// <summary>The request as the route's handler would get it from a client, after the middleware.</summary>
    private DefaultHttpContext NewHttpContext(ManagerContext dryRun, RouteEndpoint endpoint, CancellationToken ct)
    {
        var http = new DefaultHttpContext { User = _caller, RequestAborted = ct };
        http.SetEndpoint(endpoint);
        var state = dryRun.For(http).State;
        http.Features.Set(dryRun);
        http.Features.Set(outer.Features.Get<RequestVersion>());
        http.Features.Set(outer.Features.Get<RequestBodyLimiter>());
        http.Features.Set<IRequestBodyPipeFeature>(new Body(PipeReader.Create(BodyFor(state))));
        http.Request.Method = DeploymentRoutes.MethodOf(endpoint);
        if (request.RegistryAuth is { } credentials)
            http.Request.Headers[RegistryHeader.Name] = credentials;
        foreach (var parameter in endpoint.RoutePattern.Parameters)
            http.Request.RouteValues[parameter.Name] = Name;
        // The compare and placement routes skip the admission plugins. Routes that write ignore skipAdmission.
        http.Request.QueryString = new(
            string.Create(CultureInfo.InvariantCulture, $"?skipAdmission=1&version={VersionIn(state)}"));
        foreach (var (key, value) in Wire.Strings(request.Query))
            http.Request.QueryString = http.Request.QueryString.Add(key, value);
        return http;
    }

    private ulong VersionIn(StateSnapshot state) => request.Action switch
    {
        DeploymentRoutes.UpdateService => Lookups.Service(state, Name).Meta.Version,
        "update secret" => Lookups.Secret(state, Name).Meta.Version,
        "update config" => Lookups.Config(state, Name).Meta.Version,
        "update service-name" => Lookups.Find(state, StoredKinds.ServiceNames, Name).Meta.Version,
        _ => 0,
    };

    private ReadOnlySequence<byte> BodyFor(StateSnapshot state)
    {
        var body = new ReadOnlySequence<byte>(
            request.Body is { } json ? JsonMarshal.GetRawUtf8Value(json).ToArray() : []);
        if (!WritesService)
            return body;
        var spec = RequestBody.Parse(body, WireJson.Default.ServiceSpecDto);
        var containers = (spec.TaskTemplate?.Pod?.Containers ?? []).Select(item => item?.ContainerSpec);
        foreach (var container in containers.Append(spec.TaskTemplate?.ContainerSpec))
        {
            foreach (var secret in container?.Secrets ?? [])
                secret?.SecretId = Lookups.Secret(state, secret.SecretName ?? "").Id.Value;
            foreach (var config in container?.Configs ?? [])
                config?.ConfigId = Lookups.Config(state, config.ConfigName ?? "").Id.Value;
        }
        return new(JsonSerializer.SerializeToUtf8Bytes(spec, WireJson.Default.ServiceSpecDto));
    }

    private sealed record Body(PipeReader Reader) : IRequestBodyPipeFeature;
}
