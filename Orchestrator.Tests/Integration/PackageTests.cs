namespace Orchestrator.Tests.Integration;

/// <summary>What people install, in a clean Debian without .NET.</summary>
[Category("Lab"), Category("Long")]
internal sealed class PackageTests
{
    private const int NoDebian = 3;

    private static readonly string Published = Path.Combine(Programs.RepositoryRoot, "artifacts", "swarmnet", "swarmnet");

    [Test]
    public async Task A_package_installs_starts_tasks_is_put_over_itself_and_goes()
    {
        if (!Environment.IsPrivilegedProcess || !File.Exists("/usr/sbin/debootstrap"))
            Assert.Ignore("needs root and debootstrap");
        if (Programs.Swarmnet != Published)
            Assert.Ignore("needs the published binary");
        (await Programs.RunAsync(Script("package.sh"), "--published")).Succeeded();
        var packages = Directory.GetFiles(Path.Combine(Programs.RepositoryRoot, "artifacts", "packages"), "*.deb");
        var tried = await Programs.RunAsync(Script("try-package.sh"), packages.Single());
        if (tried.ExitCode == NoDebian)
            Assert.Ignore($"no clean Debian could be made here: {tried.Errors}");
        Assert.That(tried.Succeeded(), Does.Contain("it works: "));
    }

    private static string Script(string name) => Path.Combine(Programs.RepositoryRoot, "scripts", name);
}
