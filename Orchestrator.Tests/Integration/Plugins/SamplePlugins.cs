namespace Orchestrator.Tests.Integration.Plugins;

/// <summary>A plugin directory with copies of samples from <c>samples/plugins</c>.</summary>
internal sealed class SamplePlugins : IDisposable
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly DirectoryInfo _root;

    public SamplePlugins(params string[] names)
    {
        if (Programs.Find("python3") is null)
            Assert.Ignore("python3 is not installed");
        _root = Directory.CreateTempSubdirectory("swarmnet-plugins-");
        foreach (var name in names)
        {
            var folder = Directory.CreateDirectory(Path.Combine(_root.FullName, name), OwnerOnly);
            foreach (var file in new DirectoryInfo(Path.Combine(Programs.RepositoryRoot, "samples/plugins", name)).GetFiles())
                file.CopyTo(Path.Combine(folder.FullName, file.Name)).UnixFileMode = OwnerOnly;
        }
    }

    public string Folder => _root.FullName;

    public void Dispose() => _root.Delete(recursive: true);
}
