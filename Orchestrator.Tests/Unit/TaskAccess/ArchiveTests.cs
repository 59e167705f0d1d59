using System.Formats.Tar;
using System.IO.Pipelines;
using System.Text;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Tests.Unit.TaskAccess;

public sealed class ArchiveTests
{
    private string _root = null!;

    private string Target => $"{_root}/target";

    private string Outside => $"{_root}/outside";

    [SetUp]
    public void CreateDirectories()
    {
        _root = Directory.CreateTempSubdirectory("swarmnet-archive-").FullName;
        Directory.CreateDirectory(Target);
        Directory.CreateDirectory(Outside);
        File.WriteAllText($"{Outside}/file", "private");
    }

    [TearDown]
    public void DeleteDirectories() => Directory.Delete(_root, recursive: true);

    [TestCase("/src/a", false, "/d/b", "Missing", "/d b")]
    [TestCase("/src/a", false, "/d/b", "File", "/d b")]
    [TestCase("/src/a", false, "/d/b", "Directory", "/d/b a")]
    [TestCase("/src/a", false, "/b", "Missing", "/ b")]
    [TestCase("/src/a", false, "/d/b/", "Missing", "no such directory: /d/b/")]
    [TestCase("/src/a", false, "/d/b/", "File", "/d/b/ is not a directory")]
    [TestCase("/src/a", false, "/dev/null", "Special", "/dev/null is not a regular file or a directory")]
    [TestCase("/src/a/", true, "/d/b/", "Missing", "/d b")]
    [TestCase("/src/a/", true, "/d/b", "Directory", "/d/b a")]
    [TestCase("/src/a", true, "/d/b", "File", "/d/b is not a directory")]
    [TestCase("/src/a/.", true, "/d/b", "Directory", "/d/b .")]
    [TestCase("/src/a/.", true, "/d/b", "Missing", "/d b")]
    [TestCase("/src/a/..", true, "/d/b", "Directory", "/d/b .")]
    [TestCase("/", true, "/d/b", "Directory", "/d/b .")]
    public void The_destination_follows_the_rules_of_docker_cp(
        string source, bool isDirectory, string destination, string found, string expected)
    {
        string outcome;
        try
        {
            var plan = CopyPlan.For(CopyPlan.NameOf(source), isDirectory, destination, Enum.Parse<PathKind>(found));
            outcome = $"{plan.Directory} {plan.Name}";
        }
        catch (TaskAccessException e)
        {
            outcome = e.Message;
        }
        Assert.That(outcome, Is.EqualTo(expected));
    }

    [Test]
    public void A_tree_keeps_its_modes_times_and_links_but_not_setuid()
    {
        var name = $".{new string('ü', 100)} x";
        var time = new DateTime(2020, 1, 2, 3, 4, 5, DateTimeKind.Utc);
        File.WriteAllText($"{Outside}/{name}", "");
        Directory.CreateDirectory($"{Outside}/empty", UnixFileMode.UserRead | UnixFileMode.UserExecute);
        File.CreateSymbolicLink($"{Outside}/link", "../nowhere");
        File.SetUnixFileMode($"{Outside}/file", UnixFileMode.UserRead | UnixFileMode.OtherExecute | UnixFileMode.SetUser);
        Directory.SetLastWriteTimeUtc(Outside, time);
        using var archive = new MemoryStream();
        new ArchivePacker(Outside, followsLink: false).Write(archive, "outside", Assert.Fail);

        new ArchiveUnpacker(keepsOwners: false, Assert.Fail).ExtractCopy(Forward(archive.ToArray()), "outside", $"{Target}/copy");

        Assert.That(Directory.GetFileSystemEntries($"{Target}/copy").Select(Path.GetFileName), Is.EquivalentTo([name, "empty", "file", "link"]));
        Assert.That(File.ReadAllText($"{Target}/copy/file"), Is.EqualTo("private"));
        Assert.That(File.GetUnixFileMode($"{Target}/copy/file"), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.OtherExecute));
        Assert.That(File.GetUnixFileMode($"{Target}/copy/empty"), Is.EqualTo(UnixFileMode.UserRead | UnixFileMode.UserExecute));
        Assert.That(new FileInfo($"{Target}/copy/link").LinkTarget, Is.EqualTo("../nowhere"));
        Assert.That(Directory.GetLastWriteTimeUtc($"{Target}/copy"), Is.EqualTo(time));
    }

    [TestCase("f ../outside/file", true)]
    [TestCase("f a/../../outside/new", true)]
    [TestCase("f OUTSIDE/file", false)]
    [TestCase("l a OUTSIDE, f a/file", true)]
    [TestCase("l a ../outside, d a, f a/new", true)]
    [TestCase("l a OUTSIDE/file, f a", false)]
    [TestCase("h a ../outside/file, f a", true)]
    [TestCase("h a OUTSIDE/file, f a", true)]
    [TestCase("l a OUTSIDE, h b a/file", true)]
    [TestCase("l a OUTSIDE/file, h b a, f b", false)]
    [TestCase("d a, l a OUTSIDE", true)]
    [TestCase("l . OUTSIDE, f file", true)]
    public void An_entry_cannot_leave_the_destination(string entries, bool isRefused)
    {
        var before = DescribeOutside();
        Assert.That(TryExtract(Archive(entries.Split(", "))), Is.EqualTo(!isRefused));
        Assert.That(DescribeOutside(), Is.EqualTo(before));
    }

    [TestCase("f wanted, f other")]
    [TestCase("d wanted, h wanted/a other")]
    [TestCase("l wanted OUTSIDE, f wanted/file")]
    [TestCase("d ., f other")]
    public void A_download_changes_nothing_beside_the_requested_path(string entries)
    {
        File.WriteAllText($"{Target}/other", "mine");
        var before = DescribeOutside();
        try
        {
            new ArchiveUnpacker(false, Assert.Fail).ExtractCopy(Forward(Archive(entries.Split(", "))), "wanted", Target);
        }
        catch (TaskAccessException)
        {
            // Refusing is as safe as confining.
        }
        Assert.That(File.ReadAllText($"{Target}/other"), Is.EqualTo("mine"));
        Assert.That(FileCalls.Stat($"{Target}/other", followsLink: false)!.SharedInode, Is.Null);
        Assert.That(DescribeOutside(), Is.EqualTo(before));
    }

    [Test]
    public void A_download_replaces_the_link_that_an_earlier_one_created(
        [Values("OUTSIDE/file", "OUTSIDE/missing", "OUTSIDE")] string target,
        [Values("f a", "l a elsewhere", "d a, f a/file")] string entries)
    {
        var before = DescribeOutside();
        Download($"l a {target}", $"{Target}/copy");
        Download(entries, $"{Target}/copy");
        Assert.That(DescribeOutside(), Is.EqualTo(before));
        Assert.That(new FileInfo($"{Target}/copy").LinkTarget, Is.EqualTo(entries[0] == 'l' ? "elsewhere" : null));
    }

    [TestCase("/")]
    [TestCase("/.")]
    public void A_download_follows_a_link_before_a_trailing_slash(string suffix)
    {
        File.CreateSymbolicLink($"{Target}/link", Outside);
        Download("f a", $"{Target}/link{suffix}");
        Assert.That(File.ReadAllText($"{Outside}/a"), Is.EqualTo("content"));
    }

    [Test]
    [Category("Slow")]
    public void A_truncated_archive_is_an_error_and_keeps_the_previous_file()
    {
        var whole = Archive(["f file"]);
        for (var length = 0; length < whole.Length - 512; length++)
        {
            File.WriteAllText($"{Target}/file", "previous");
            Assert.That(TryExtract(whole[..length]), Is.False, $"after {length} bytes");
            Assert.That(File.ReadAllText($"{Target}/file"), Is.AnyOf("previous", "content"));
            Assert.That(Directory.GetFileSystemEntries(Target), Has.Length.EqualTo(1));
        }
    }

    [Test]
    [Category("Slow")]
    public void Random_and_damaged_archives_change_nothing_outside()
    {
        string[] names = ["a", "b", "a/b", "a/file", "b/a", ".", "..", "../outside", "../outside/file", "OUTSIDE", "OUTSIDE/file"];
        var before = DescribeOutside();
        for (var seed = 0; seed < 400; seed++)
        {
            var random = new Random(seed);
            var archive = Archive(Enumerable.Range(0, 4).Select(_ =>
                $"{"fdlh"[random.Next(4)]} {names[random.Next(random.Next(4) == 0 ? names.Length : 5)]} {names[random.Next(names.Length)]}"));
            if (seed % 2 == 0)
                archive[random.Next(archive.Length - 1024)] = (byte)random.Next(256);
            TryExtract(archive);
            Assert.That(DescribeOutside(), Is.EqualTo(before), $"seed {seed}");
            Directory.Delete(Target, recursive: true);
            Directory.CreateDirectory(Target);
        }
    }

    /// <summary>A stream that cannot seek, as a connection.</summary>
    private static Stream Forward(byte[] bytes) => PipeReader.Create(new System.Buffers.ReadOnlySequence<byte>(bytes)).AsStream();

    private void Download(string entries, string destination) =>
        new ArchiveUnpacker(keepsOwners: false, Assert.Fail).ExtractCopy(Forward(Archive(entries.Split(", "))), "a", destination);

    private bool TryExtract(byte[] archive)
    {
        try
        {
            new ArchiveUnpacker(keepsOwners: false, _ => { }).ExtractInto(Forward(archive), Target);
            return true;
        }
        catch (TaskAccessException)
        {
            return false;
        }
    }

    private string DescribeOutside() => string.Join('\n', Directory.GetFileSystemEntries(_root).Order()
        .Concat(Directory.GetFileSystemEntries(Outside).Order())
        .Select(path => path == Target ? "" : $"{path} {FileCalls.Stat(path, followsLink: false)}")
        .Append(File.ReadAllText($"{Outside}/file")));

    /// <param name="entries">a type (f, d, l for a symbolic link, h for a hard link), a name and a link's target</param>
    private byte[] Archive(IEnumerable<string> entries)
    {
        using var archive = new MemoryStream();
        using (var writer = new TarWriter(archive, TarEntryFormat.Gnu, leaveOpen: true))
        {
            foreach (var words in entries.Select(entry => entry.Replace("OUTSIDE", Outside, StringComparison.Ordinal).Split(' ')))
                writer.WriteEntry(words[0] switch
                {
                    "f" => new GnuTarEntry(TarEntryType.RegularFile, words[1]) { DataStream = new MemoryStream(Encoding.ASCII.GetBytes("content")) },
                    "d" => new GnuTarEntry(TarEntryType.Directory, words[1]),
                    "l" => new GnuTarEntry(TarEntryType.SymbolicLink, words[1]) { LinkName = words[2] },
                    _ => new GnuTarEntry(TarEntryType.HardLink, words[1]) { LinkName = words[2] },
                });
        }
        return archive.ToArray();
    }
}
