using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Volumes;

namespace Orchestrator.Tests.Unit.Volumes;

internal sealed class BindSourceDiskTests
{
    [TestCase("disk", ""), TestCase("disk", "/db"), TestCase("link", ""), TestCase("link", "/db")]
    public async Task A_source_without_its_disk_waits_until_it_has_a_file(string name, string folder)
    {
        var root = Directory.CreateTempSubdirectory().FullName;
        var (disk, isMounted) = (Directory.CreateDirectory($"{root}/disk").FullName, true);
        var disks = new BindSourceDisks($"{root}/records", () => isMounted ? ["/", disk] : ["/"]);
        Directory.CreateSymbolicLink($"{root}/link", "disk");
        Mount[] mounts = [new() { Source = $"{root}/{name}{folder}", Target = "/data" }];
        try
        {
            await disks.RequireMountedAsync(mounts, default);
            isMounted = false;
            await Assert.ThatAsync(
                () => disks.RequireMountedAsync(mounts, default), Throws.TypeOf<RuntimeException>().With.Message.Contains("not mounted"));
            await File.WriteAllTextAsync($"{Directory.CreateDirectory(disk + folder).FullName}/start", "");
            await disks.RequireMountedAsync(mounts, default);
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }
}
