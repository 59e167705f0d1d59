using System.Diagnostics;
using System.Text.Json;
using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Stacks;

internal static class DeploymentClient
{
    /// <summary>With this parameter, an update resumes a paused rollout and never promotes a canary.</summary>
    public const string DeployParameter = "deploy";

    public static byte[] ToJson(ContainerSpecDto container) =>
        JsonSerializer.SerializeToUtf8Bytes(container, WireJson.Default.ContainerSpecDto);

    /// <summary>The Raft index for a deployment's conflict check. Call this before reading the stack.</summary>
    /// <returns>the <see cref="DeploymentDto.Basis"/></returns>
    public static async Task<ulong> GetDeploymentBaseIndexAsync(this ApiClient api, CancellationToken ct) =>
        (await api.GetFeaturesAsync(ct)).Index;

    /// <param name="isSubmission">true stores it for the leader to execute; false only validates it</param>
    /// <returns>null if the deployment exceeds <paramref name="maxBytes"/></returns>
    public static async Task<DeploymentPlanDto?> PostDeploymentAsync(
        this ApiClient api, DeploymentDto deployment, bool isSubmission, int maxBytes, CancellationToken ct)
    {
        var body = ApiBody.Of(deployment, DeploymentJson.Wire.DeploymentDto);
        var path = isSubmission ? "/swarmnet/v1/deployments" : "/swarmnet/v1/deployments/plan";
        return body.Json.Length > maxBytes
            ? null
            : await api.PostAsync(path, body, DeploymentJson.Wire.DeploymentPlanDto, ct);
    }

    public static Task<ServiceUpdateResponseDto> DeployServiceAsync(
        this ApiClient api, ServiceDto service, string? registryAuth, CancellationToken ct) => api.PostAsync(
        ApiQuery.With(
            ApiQuery.Path("services", service.Id, "/update"), ApiQuery.Version(service.Version.Index),
            (DeployParameter, "true")),
        ApiBody.Of(service.Spec, WireJson.Default.ServiceSpecDto) with { RegistryAuth = registryAuth },
        WireJson.Default.ServiceUpdateResponseDto, ct);

    public static JsonElement? ToJson(object? body) => body switch
    {
        null => null,
        ServiceSpecDto spec => JsonSerializer.SerializeToElement(spec, WireJson.Default.ServiceSpecDto),
        TaskFileSpecDto file => JsonSerializer.SerializeToElement(file, WireJson.Default.TaskFileSpecDto),
        NetworkCreateDto network => JsonSerializer.SerializeToElement(network, WireJson.Default.NetworkCreateDto),
        ServiceNameSpecDto name => JsonSerializer.SerializeToElement(name, ServiceNameJson.Wire.ServiceNameSpecDto),
        NamespaceDto ns => JsonSerializer.SerializeToElement(ns, AccessJson.Wire.NamespaceDto),
        PathBindRequestDto paths => JsonSerializer.SerializeToElement(paths, PathJson.Wire.PathBindRequestDto),
        PathTableDto table => JsonSerializer.SerializeToElement(table, PathJson.Wire.PathTableDto),
        BackupPolicyDto policy => JsonSerializer.SerializeToElement(policy, VolumeBackupJson.Wire.BackupPolicyDto),
        _ => throw new UnreachableException(),
    };
}
