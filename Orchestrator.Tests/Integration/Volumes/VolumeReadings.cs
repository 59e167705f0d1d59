namespace Orchestrator.Tests.Integration.Volumes;

/// <summary>Services with one task and a volume of the same name at <c>/data</c>.</summary>
internal static class VolumeReadings
{
    public static async Task<ProgramResult> MustAsync(this LabCluster cluster, string command)
    {
        var result = await cluster.RunAsync(command.Split(' '));
        result.Succeeded();
        return result;
    }

    /// <returns>the host, whose volume now has the file <c>table</c></returns>
    public static async Task<int> CreateDatabaseAsync(this LabCluster cluster, string name)
    {
        await cluster.MustAsync($"service create -d --no-resolve-image --name {name} --mount src={name},dst=/data nginx:latest");
        return (await cluster.InDatabaseAsync(name, "touch", "/data/table")).Host;
    }

    public static async Task<(int Host, string Output)> InDatabaseAsync(this LabCluster cluster, string name, params string[] command)
    {
        var task = (await cluster.Api.WaitRunningAsync(name, 1))[0];
        var host = task.NodeId == await cluster.NodeIdAsync(1) ? 1 : 2;
        return (host, (await cluster.Lab.DockerAsync(host, ["exec", task.ContainerId, .. command])).Trim());
    }

    public static Task<(int Host, string Output)> DataOfAsync(this LabCluster cluster, string name) =>
        cluster.InDatabaseAsync(name, "ls", "/data");

    public static Task WaitOutputAsync(this LabCluster cluster, string command, string text) => Eventually.Get(
        $"'{text}' from {command}", () => cluster.RunAsync(command.Split(' ')), result => result.All.Contains(text));
}
