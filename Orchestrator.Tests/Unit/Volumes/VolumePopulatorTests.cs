using System.Text;
using Orchestrator.Core.Names;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.NodeAgent.Runtime;

namespace Orchestrator.Tests.Unit.Volumes;

[NonParallelizable] // until its exec, another test's child process has these files open
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class VolumePopulatorTests
{
    private const UnixFileMode Private = (UnixFileMode)0b111_000_000;

    private readonly string _volume = Directory.CreateTempSubdirectory("swarmnet-seed-").FullName;

    private string Content => string.Join(' ', Directory.GetFiles(_volume, "*", SearchOption.AllDirectories)
        .Where(path => Path.GetFileName(path) != UploadNames.Record).Order(StringComparer.Ordinal)
        .Select(path => $"{Path.GetRelativePath(_volume, path)}={File.ReadAllText(path)}"));

    [TearDown]
    public void Delete() => Directory.Delete(_volume, recursive: true);

    [Test]
    public void An_unchanged_volume_follows_each_upload()
    {
        Populator("a=1 d d/b=1 l>a").Apply(0, 0);
        Assert.That(Content, Is.EqualTo("a=1 d/b=1 l=1"));
        Directory.CreateDirectory($"{_volume}/mount-point");
        File.SetUnixFileMode($"{_volume}/a", FileBundle.Permissions);
        Populator("a=2 d=2").Apply(0, 0);
        Assert.That((Content, File.GetUnixFileMode($"{_volume}/a")), Is.EqualTo(("a=2 d=2", Private)));
    }

    [TestCase(null, true), TestCase("d", true), TestCase("a=", true), TestCase("a=1", false), TestCase("d d/b=1", false)]
    public void A_volume_started_empty_unless_an_upload_had_content(string? first, bool startedEmpty)
    {
        if (first is not null)
            Populator(first).Apply(0, 0);
        File.WriteAllText($"{_volume}/a", "rows");
        var next = Populator("a=2 d");
        Assert.That((next.Apply(0, 0), next.StartedEmpty()), Is.EqualTo((false, startedEmpty)));
    }

    [TestCase("a", "written", "a=written d/b=1")]
    [TestCase("d/journal", "", "a=1 d/b=1 d/journal=")]
    [TestCase("a", null, "d/b=1")]
    [TestCase(UploadNames.Record, null, "a=1 d/b=1")]
    public void No_upload_touches_a_volume_that_a_task_has_changed(string name, string? written, string expected)
    {
        Populator("a=1 d d/b=1").Apply(0, 0);
        File.Delete($"{_volume}/{name}");
        if (written is not null)
            File.WriteAllText($"{_volume}/{name}", written);
        Populator("a=1 d d/b=1").Apply(0, 0);
        Assert.That((Populator("a=2 c=2").Apply(0, 0), Content), Is.EqualTo((false, expected)));
    }

    [Test]
    public void A_write_after_the_comparison_wins()
    {
        Populator("a=data").Apply(0, 0);
        var writer = new BundleWriter(_volume, 0, 0);
        var (old, next) = (Entries("a=1")[^1], Entries("a=2")[^1]);
        bool[] changed = [writer.TryReplace(old, next), writer.TryReplace(null, next), writer.TryOverwrite(old, next), writer.TryDelete(old)];
        Assert.That(changed, Has.All.False);
        Assert.That(Content, Is.EqualTo("a=data"));
    }

    [Test]
    public void A_container_that_mounts_only_the_file_still_writes_to_the_volume()
    {
        Populator("a=first").Apply(0, 0);
        using var mount = VolumeEntry.OpenSubpath(_volume, "a");
        new VolumePopulator(_volume, Entries("a=2")) { Mounted = ["a"] }.Apply(0, 0);
        File.AppendAllText(mount.HandlePath, "+data");
        Assert.That(Content, Is.EqualTo("a=2+data"));
    }

    [TestCase("a=2 d d/b=2", true, "a=2 d/b=2+data")]
    [TestCase("a=2", false, "a=1 d/b=1+data")]
    public void A_write_to_a_file_that_is_mounted_out_of_a_folder_is_kept(string upload, bool isApplied, string expected)
    {
        Populator("a=1 d d/b=1").Apply(0, 0);
        using var mount = VolumeEntry.OpenSubpath(_volume, "d/b");
        var result = new VolumePopulator(_volume, Entries(upload)) { Mounted = ["d/b"] }.Apply(0, 0);
        File.AppendAllText(mount.HandlePath, "+data");
        Assert.That((result, Content), Is.EqualTo((isApplied, expected)));
    }

    [Test]
    public void The_first_write_to_an_open_file_is_not_lost([Values("a=2 b=2", "b=2")] string upload)
    {
        Populator("a=1 b=1").Apply(0, 0);
        using (var open = File.OpenHandle($"{_volume}/a", FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            Populator(upload).Apply(0, 0);
            RandomAccess.Write(open, "data"u8, 0);
        }
        Assert.That(Content, Is.EqualTo("a=data b=1"));
    }

    [Test]
    public void An_upload_that_failed_halfway_is_not_taken_for_data()
    {
        Populator("a=1 z=1").Apply(0, 0);
        Assert.That(() => Populator($"a=2 {new string('n', 300)}=2 z=2").Apply(0, 0), Throws.InstanceOf<IOException>());
        Populator("a=3 z=3").Apply(0, 0);
        Assert.That(Content, Is.EqualTo("a=3 z=3"));
    }

    [Test]
    public void A_write_follows_no_link()
    {
        Populator("real link>real").Apply(0, 0);
        Assert.That(() => new BundleWriter(_volume, 0, 0).Write(Entries("link/a=1")[^1]), Throws.InstanceOf<IOException>());
        Assert.That(Content, Is.Empty);
    }

    [TestCase(".. ../a=1")]
    [TestCase("/a=1")]
    [TestCase("l>d l/a=1")]
    [TestCase("a>d a")]
    public void A_bundle_cannot_name_a_path_outside_itself(string entries) =>
        Assert.That(() => FileBundle.Unpack(FileBundle.Pack(Entries(entries))), Throws.InstanceOf<InvalidDataException>());

    [Test]
    public void A_bundle_cannot_expand_beyond_the_limit() => Assert.That(
        () => FileBundle.Unpack(FileBundle.Pack(Entries($"a=1 b={new string('x', FileBundle.MaxBytes)}"))),
        Throws.InstanceOf<InvalidDataException>());

    private VolumePopulator Populator(string entries) => new(_volume, Entries(entries));

    /// <param name="text">as <c>folder file=content link>target</c></param>
    private static List<BundleEntry> Entries(string text) =>
    [
        .. text.Split(' ').Prepend("").Select(word => word.Split('=', '>') is [var name, var content]
            ? new BundleEntry(name, word.Contains('>') ? BundleKind.Link : BundleKind.Regular, Private, Encoding.UTF8.GetBytes(content))
            : new BundleEntry(word, BundleKind.Folder, Private, [])),
    ];
}
