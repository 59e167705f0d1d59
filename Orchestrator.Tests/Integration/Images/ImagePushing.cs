using System.Globalization;

namespace Orchestrator.Tests.Integration.Images;

/// <summary>Pushes archives to a lab cluster, and measures the traffic on a host's network interface.</summary>
internal static class ImagePushing
{
    public static async Task<ProgramResult> PushAsync(this LabCluster cluster, byte[] archive, params string[] options)
    {
        var path = Path.Combine(cluster.Manager.Scratch, "image.tar");
        await File.WriteAllBytesAsync(path, archive);
        return await cluster.RunAsync(["image", "push", "--input", path, .. options]);
    }

    public static async Task<long> ReceivedBytesAsync(this LabCluster cluster, int host) =>
        (await File.ReadAllLinesAsync($"/proc/{cluster.Daemon(host).Pid}/net/dev")).Skip(2)
            .Select(line => line.Split([' ', ':'], StringSplitOptions.RemoveEmptyEntries))
            .Where(fields => fields[0] != "lo").Sum(fields => long.Parse(fields[1], CultureInfo.InvariantCulture));
}
