using System.Text.Json.Serialization.Metadata;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Deployments;

/// <summary>The arguments of one run of a <see cref="DeploymentRoute"/>, and its result.</summary>
/// <param name="Manager">a dry run on behalf of the caller, in the request's namespace</param>
internal sealed record StagedCall(ManagerContext Manager, DeploymentRequestDto Request, CancellationToken Token)
{
    /// <summary>Null only for a removal.</summary>
    public ApiContext? Api { get; init; }

    /// <summary>The parsed body of a request that creates or updates a service. All its runs share it.</summary>
    public ServiceSpecDto? WrittenService { get; init; }

    public DeploymentResultDto Result { get; } = new();

    public string Name => Request.Name ?? "";

    public string? RegistryAuth => RegistryHeader.Text(Request.RegistryAuth ?? "");

    public ServiceOperations Services => new(Manager);

    /// <summary>As in a URL, the name is not case-sensitive.</summary>
    public string Argument(string name) =>
        Request.Query?.FirstOrDefault(pair => name.Equals(pair.Key, StringComparison.OrdinalIgnoreCase)).Value ?? "";

    public bool Flag(string name) => QueryArguments.IsTrue(Argument(name));

    public T Body<T>(JsonTypeInfo<T> type) where T : class => RequestBody.ParseEmbedded(Request.Body, type);

    /// <summary>A written service gets the IDs of its secrets and configs, which a client would learn from earlier
    /// responses. Each run has its own copy, because the IDs and the omitted fields depend on the state.</summary>
    public ServiceSpecDto ServiceBody()
    {
        if (WrittenService is null)
            return Body(WireJson.Default.ServiceSpecDto);
        var (spec, state) = (OmittedFields.CopyOf(WrittenService), Manager.State);
        var containers = (spec.TaskTemplate?.Pod?.Containers ?? []).Select(item => item?.ContainerSpec);
        foreach (var container in containers.Append(spec.TaskTemplate?.ContainerSpec))
        {
            foreach (var secret in container?.Secrets ?? [])
                secret?.SecretId = Lookups.Secret(state, secret.SecretName ?? "").Id.Value;
            foreach (var config in container?.Configs ?? [])
                config?.ConfigId = Lookups.Config(state, config.ConfigName ?? "").Id.Value;
        }
        return spec;
    }

    public void Warn(IReadOnlyList<string>? warnings) => Result.Warnings = warnings is [] ? null : warnings;
}
