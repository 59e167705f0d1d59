namespace Orchestrator.Client.Commands.Secrets;

/// <summary>Services refer to secrets and configs by ID, which is known only once they exist.</summary>
internal static class FileIds
{
    /// <returns>a copy of the spec, without the references that have no ID</returns>
    public static ServiceSpecDto Fill(
        ServiceSpecDto spec, IReadOnlyDictionary<string, string> secrets, IReadOnlyDictionary<string, string> configs)
    {
        var task = spec.TaskTemplate!;
        return spec with
        {
            TaskTemplate = task with
            {
                ContainerSpec = WithIds(task.ContainerSpec!),
                Pod = task.Pod?.Containers is not { } others ? task.Pod : task.Pod with
                {
                    Containers = [.. others.Select(item => item with { ContainerSpec = WithIds(item.ContainerSpec!) })],
                },
            },
        };

        ContainerSpecDto WithIds(ContainerSpecDto container) => container with
        {
            Secrets = container.Secrets is null ? null :
            [
                .. container.Secrets.Where(item => secrets.ContainsKey(item.SecretName!))
                    .Select(item => item with { SecretId = secrets[item.SecretName!] }),
            ],
            Configs = container.Configs is null ? null :
            [
                .. container.Configs.Where(item => configs.ContainsKey(item.ConfigName!))
                    .Select(item => item with { ConfigId = configs[item.ConfigName!] }),
            ],
        };
    }
}
