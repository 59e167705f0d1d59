using Orchestrator.NodeAgent.Runtime.Docker;

namespace Orchestrator.Tests.Unit.Runtime.Docker;

internal sealed class ContainerLayersTests
{
    [TestCase("/run/app", "run/app")]
    [TestCase("/var/run/app/", "run/app")]
    [TestCase("/var/relative/app", "run/app")]
    [TestCase("/../../run/./app", "run/app")]
    [TestCase("/deleted", "deleted")]
    [TestCase("/run", null)]
    [TestCase("/var/run", null)]
    [TestCase("/missing", null)]
    [TestCase("/loop/app", null)]
    [TestCase("/outside/app", null)]
    [TestCase("/../host/app", null)]
    public void Only_a_directory_that_the_container_added_is_found(string path, string? expected)
    {
        var root = Directory.CreateTempSubdirectory("swarmnet-test-");
        try
        {
            foreach (var name in "upper/run/app upper/deleted top base/run base/var base/deleted host/app".Split(' '))
                root.CreateSubdirectory(name);
            File.WriteAllText($"{root}/top/deleted", ""); // stands for a whiteout
            File.CreateSymbolicLink($"{root}/base/var/run", "/run");
            File.CreateSymbolicLink($"{root}/base/var/relative", "../run");
            File.CreateSymbolicLink($"{root}/upper/loop", "loop");
            File.CreateSymbolicLink($"{root}/upper/outside", $"{root}/host");

            var found = new ContainerLayers($"{root}/upper", $"{root}/top:{root}/base").FindAddedDirectory(path);
            Assert.That(found, Is.EqualTo(expected is null ? null : $"{root}/upper/{expected}"));
        }
        finally
        {
            root.Delete(recursive: true);
        }
    }
}
