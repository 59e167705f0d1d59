using Orchestrator.Core.Primitives.Archives;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.Tests.Unit.Runtime;

internal sealed class VolumeOwnershipTests
{
    private string _scratch = "";

    private string Volume => Path.Combine(_scratch, "volume");

    /// <summary>Without root, only the own group can be given.</summary>
    private int Group => Environment.IsPrivilegedProcess ? 2000 : FileCalls.Stat(_scratch, followsLink: false)!.Group;

    [SetUp]
    public void SetUp()
    {
        _scratch = Directory.CreateTempSubdirectory("swarmnet-test-").FullName;
        MakeDirectory("", "755");
        MakeDirectory("../outside", "700");
    }

    [TearDown]
    public void TearDown() => Directory.Delete(_scratch, recursive: true);

    [Test]
    public async Task An_empty_volume_that_has_the_group_is_recognized()
    {
        Assert.That(VolumeOwnership.IsEmptyWithGroup(Volume, Group), Is.False);
        await GiveAsync();
        Assert.That(VolumeOwnership.IsEmptyWithGroup(Volume, Group));
        MakeDirectory("a", "700");
        Assert.That(VolumeOwnership.IsEmptyWithGroup(Volume, Group), Is.False);
    }

    [Test]
    public async Task Everything_but_links_gets_the_group()
    {
        MakeDirectory("a", "700");
        await File.WriteAllTextAsync(Path.Combine(Volume, "a/file"), "");
        File.SetUnixFileMode(Path.Combine(Volume, "a/file"), UnixFileMode.UserRead);
        File.CreateSymbolicLink(Path.Combine(Volume, "link"), "../outside");
        var outside = FactsOf("../outside");

        await GiveAsync();

        Assert.That((FactsOf(""), FactsOf("a"), FactsOf("a/file")), Is.EqualTo(($"2775 {Group}", $"2770 {Group}", $"460 {Group}")));
        Assert.That(FactsOf("../outside"), Is.EqualTo(outside));
    }

    [TestCase("")]
    [TestCase("pgdata")]
    public async Task A_private_data_directory_survives_the_second_start(string data)
    {
        await GiveAsync();
        MakeDirectory(data, "700");
        await File.WriteAllTextAsync(Path.Combine(Volume, data, "VERSION"), "");
        await GiveAsync();
        Assert.That(FactsOf(data), Is.EqualTo($"700 {Group}"));
    }

    [Test]
    public void Only_an_empty_volume_is_new_whatever_its_mode()
    {
        Assert.That(VolumeOwnership.IsNew(Volume));
        MakeDirectory("", "700");
        Assert.That(VolumeOwnership.IsNew(Volume));
        MakeDirectory("", "755");
        MakeDirectory("a", "755");
        Assert.That(VolumeOwnership.IsNew(Volume), Is.False);
    }

    [Test]
    public async Task A_missing_subpath_is_created_like_the_root()
    {
        VolumeOwnership.MakeWorldWritable(Volume);
        await GiveAsync();
        VolumeEntry.OpenSubpath(Volume, "./a//b/").Dispose();
        Assert.That(new[] { FactsOf("a"), FactsOf("a/b") }, Is.All.EqualTo($"2777 {Group}"));
    }

    [TestCase("link")]
    [TestCase("link/new")]
    [TestCase("../outside/new")]
    public void A_subpath_never_leaves_the_volume(string subpath)
    {
        File.CreateSymbolicLink(Path.Combine(Volume, "link"), "../outside");
        Assert.Throws<IOException>(() => VolumeEntry.OpenSubpath(Volume, subpath));
        Assert.That(Directory.EnumerateFileSystemEntries(Path.Combine(_scratch, "outside")), Is.Empty);
    }

    private Task GiveAsync() => VolumeOwnership.ApplyGroupAsync(Volume, "data", Group, CancellationToken.None);

    private void MakeDirectory(string path, string mode) =>
        Directory.CreateDirectory(Path.Combine(Volume, path)).UnixFileMode = (UnixFileMode)Convert.ToInt32(mode, 8);

    private string FactsOf(string path)
    {
        var facts = FileCalls.Stat(Path.Combine(Volume, path), followsLink: false)!;
        return $"{Convert.ToString((int)facts.Mode, 8)} {facts.Group}";
    }
}
