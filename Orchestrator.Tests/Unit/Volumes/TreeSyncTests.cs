using System.IO.MemoryMappedFiles;
using Microsoft.Win32.SafeHandles;
using Orchestrator.NodeAgent.Volumes.TreeSync;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>Sender and receiver on real directories. GNU tar is the independent judge of equality.</summary>
public sealed class TreeSyncTests
{
    private const int Block = TreeWire.BlockBytes;

    private static readonly string[] Names = ["a", "b", "c", "d.e", "é"];

    /// <summary>user::rwx, user:1234:r--, group::r--, mask::r--, other::---</summary>
    private static readonly byte[] Acl = Convert.FromHexString(
        "02000000" + "01000700ffffffff" + "02000400d2040000" + "04000400ffffffff" + "10000400ffffffff" + "20000000ffffffff");

    private TemporaryDirectory _folder = null!;
    private byte[] _index = [];

    private string Source => _folder.Child("source");

    private string Target => _folder.Child("target");

    private static IEnumerable<int> Seeds => Enumerable.Range(1, TestScale.Choose(3, 40, 1000));

    [SetUp]
    public void Begin()
    {
        _folder = new();
        Directory.CreateDirectory(Source);
        Directory.CreateDirectory(Target);
        Resume();
    }

    [TearDown]
    public async Task EndAsync()
    {
        // .NET cannot delete names that are not UTF-8.
        await Programs.RunAsync("sh", "-c", "chmod -R u+rwx \"$@\"; rm -rf \"$@\"", "sh", Source, Target);
        _folder.Dispose();
    }

    [TestCaseSource(nameof(Seeds))]
    public async Task Random_trees_are_equal_after_changes_during_and_between_passes_and_after_interruptions(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 5; round++)
        {
            Change(random, 40);
            var pass = Send(during: () => Change(random, random.Next(12) == 0 ? 2 : 0));
            if (random.Next(4) > 0)
                Receive(pass);
            else
            {
                Assert.Catch<IOException>(() => Receive(pass[..random.Next(pass.Length)]));
                Resume();
            }
        }
        Change(random, 10);
        await FinishAsync();
    }

    [Test]
    public async Task Only_the_changed_block_of_a_large_file_is_sent_even_if_size_and_mtime_are_kept()
    {
        var path = Write("table", 100 * Block);
        Receive(Send());
        var modified = File.GetLastWriteTimeUtc(path);
        AwaitTick();
        using (var file = File.OpenHandle(path, FileMode.Open, FileAccess.Write))
            RandomAccess.Write(file, "changed"u8, 50 * Block);
        File.SetLastWriteTimeUtc(path, modified);
        Assert.That(await FinishAsync(), Is.InRange(Block, Block + 1000));
    }

    [Test]
    public void A_settled_file_is_not_read_again_but_a_recently_changed_one_is()
    {
        using (var root = TreeSyscalls.OpenRoot(Source))
            Assume.That(TreeSyscalls.TracksMappedWrites(root), "this file system is always compared by content");
        Write("table", Block);
        var reads = new List<int>();
        foreach (var guard in new[] { TimeSpan.FromDays(1), TimeSpan.FromDays(-1), TimeSpan.FromDays(-1) })
        {
            var read = 0;
            Send(new TreePass(TimeProvider.System, bytes => read += bytes) { MinStampAge = guard });
            reads.Add(read);
        }
        Assert.That(reads, Is.EqualTo([Block, Block, 0]));
    }

    [Test]
    public async Task A_write_to_a_mapped_page_that_was_already_dirty_is_noticed()
    {
        using (var map = MemoryMappedFile.CreateFromFile(Write("mapped", Block)))
        using (var view = map.CreateViewAccessor())
        {
            view.Write(0, 1L);
            Receive(Send());
            AwaitTick();
            view.Write(0, 2L);
        }
        await FinishAsync();
    }

    [Test]
    public async Task Swapped_directories_are_noticed_although_their_files_have_equal_sizes_and_times()
    {
        foreach (var name in "ab")
        {
            Directory.CreateDirectory($"{Source}/{name}");
            await File.WriteAllTextAsync($"{Source}/{name}/file", $"{name}");
            File.SetLastWriteTimeUtc($"{Source}/{name}/file", DateTime.UnixEpoch);
        }
        Receive(Send());
        Directory.Move($"{Source}/a", $"{Source}/c");
        Directory.Move($"{Source}/b", $"{Source}/a");
        Directory.Move($"{Source}/c", $"{Source}/b");
        await FinishAsync();
    }

    [Test]
    public async Task Holes_are_neither_sent_nor_filled()
    {
        using (var file = File.OpenHandle($"{Source}/sparse", FileMode.Create, FileAccess.Write))
            RandomAccess.Write(file, "end"u8, 20 << 20);
        Assert.That(await FinishAsync(), Is.LessThan(Block));
        using var root = TreeSyscalls.OpenRoot(Target);
        using var copy = TreeSyscalls.Find(root, "sparse")!;
        Assert.That(TreeSyscalls.StatusOf(copy).AllocatedBytes, Is.LessThan(1 << 20));
    }

    [Test]
    public async Task A_resumed_transfer_sends_no_block_twice()
    {
        Write("table", 100 * Block);
        var pass = Send();
        Assert.Catch<IOException>(() => Receive(pass[..(pass.Length * 9 / 10)]));
        Resume();
        Assert.That(await FinishAsync(), Is.LessThan(12 * Block));
    }

    [Test]
    public void A_copy_that_was_changed_on_the_target_fails_the_verification()
    {
        Write("table", 10);
        Receive(Send());
        File.WriteAllText($"{Target}/stray", "");
        Assert.That(() => Receive(Send(isFinal: true)), Throws.TypeOf<IOException>().With.Message.Contains("differ from the source"));
    }

    [Test]
    public async Task Corrupt_input_is_an_error_and_changes_nothing_behind_the_links_in_the_target()
    {
        var outside = Directory.CreateDirectory(_folder.Child("outside")).FullName;
        await File.WriteAllTextAsync($"{outside}/a", "kept");
        var before = await ArchiveHashAsync(outside);
        Directory.CreateDirectory($"{Source}/a");
        Write("a/a", 10);
        Write("b", 10);
        var create = Send();
        AwaitTick();
        Write("a/a", 11);
        Write("b", 11);
        byte[][] passes = [create, Send()];
        var (random, errors) = (new Random(1), 0);
        for (var round = 0; round < 300; round++)
        {
            var target = Directory.CreateDirectory($"{Target}/{round}").FullName;
            File.CreateSymbolicLink($"{target}/a", outside);
            File.CreateSymbolicLink($"{target}/b", $"{outside}/a");
            byte[] input = [.. passes[round % 2][..^1]];
            if (round > 1)
                input[random.Next(input.Length)] = random.Next(3) == 0 ? (byte)"./"[random.Next(2)] : (byte)random.Next(10);
            var error = Assert.Catch(() => Receive(input, target));
            errors += error is IOException or InvalidDataException ? 1 : 0;
        }
        Assert.That((errors, await ArchiveHashAsync(outside)), Is.EqualTo((300, before)));
    }

    private static async Task<string> ArchiveHashAsync(string directory) => (await Programs.RunAsync("bash", "-c",
        "set -o pipefail; tar -c --sort=name --format=posix --numeric-owner --acls --xattrs --xattrs-include=user.* "
        + "--pax-option=exthdr.name=h,exthdr.mtime=0,delete=atime,delete=ctime -C \"$0\" . | sha256sum", directory)).Succeeded();

    /// <returns>the size of the final pass</returns>
    private async Task<int> FinishAsync()
    {
        var pass = Send(isFinal: true);
        Receive(pass);
        Assert.That(await ArchiveHashAsync(Target), Is.EqualTo(await ArchiveHashAsync(Source)));
        return pass.Length;
    }

    private string Write(string name, int length)
    {
        var data = new byte[length];
        new Random(length).NextBytes(data);
        File.WriteAllBytes($"{Source}/{name}", data);
        return $"{Source}/{name}";
    }

    private void Resume()
    {
        using var root = TreeSyscalls.OpenRoot(Target);
        using var index = new BinaryWriter(new MemoryStream());
        TreeSender.WriteIndex(root, index, TimeProvider.System, _ => { });
        _index = ((MemoryStream)index.BaseStream).ToArray();
    }

    /// <summary>Trusts every stamp, so a change must follow <see cref="AwaitTick"/>.</summary>
    private byte[] Send(bool isFinal = false, Action? during = null) =>
        Send(new TreePass(TimeProvider.System, _ => during?.Invoke()) { IsFinal = isFinal, MinStampAge = TimeSpan.FromDays(-1) });

    private byte[] Send(TreePass pass)
    {
        using var root = TreeSyscalls.OpenRoot(Source);
        using var old = new BinaryReader(new MemoryStream(_index));
        using var index = new BinaryWriter(new MemoryStream());
        using var output = new BinaryWriter(new MemoryStream());
        using var sender = new TreeSender(new TreeIndex(old), index, output, pass);
        sender.Run(root);
        _index = ((MemoryStream)index.BaseStream).ToArray();
        return ((MemoryStream)output.BaseStream).ToArray();
    }

    private void Receive(byte[] pass, string? target = null)
    {
        using var root = TreeSyscalls.OpenRoot(target ?? Target);
        using var input = new BinaryReader(new MemoryStream(pass));
        new TreeReceiver(root, input, _ => { }).Run();
    }

    /// <summary>Until the file system's coarse clock has passed every earlier change.</summary>
    private void AwaitTick()
    {
        var (probe, seen) = (_folder.Child("probe"), new HashSet<DateTime>());
        while (seen.Count < 2)
        {
            File.WriteAllText(probe, "x");
            seen.Add(File.GetLastWriteTimeUtc(probe));
        }
    }

    private void Change(Random random, int count)
    {
        if (count > 0)
            AwaitTick();
        for (var step = 0; step < count; step++)
            try
            {
                ChangeOne(random);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The change does not apply to the file that was drawn.
            }
    }

    private string DrawPath(Random random)
    {
        var path = $"{Source}/{Names[random.Next(Names.Length)]}";
        while (Directory.Exists(path) && random.Next(4) > 0)
            path += $"/{Names[random.Next(Names.Length)]}";
        return path;
    }

    private void ChangeOne(Random random)
    {
        var path = DrawPath(random);
        var name = System.Text.Encoding.Latin1.GetString(System.Text.Encoding.UTF8.GetBytes(Path.GetFileName(path)));
        using var parent = TreeSyscalls.OpenRoot(Path.GetDirectoryName(path)!);
        using var file = TreeSyscalls.Find(parent, name);
        var type = file is null ? 0 : TreeSyscalls.StatusOf(file).Type;
        switch (random.Next(14))
        {
            case < 4 when type is 0 or TreeStatus.RegularFile:
                ChangeContent(random, path);
                break;
            case 4 or 5:
                TreeSyscalls.CreateDirectory(parent, name);
                break;
            case 6 when type == TreeStatus.Directory && !Directory.EnumerateFileSystemEntries(path).Any(one => one.Contains('\ufffd')):
                Directory.Delete(path, recursive: true);
                break;
            case 6 or 7:
                TreeSyscalls.Unlink(parent, name, isDirectory: false);
                break;
            case 8:
                Directory.Move(path, DrawPath(random));
                break;
            case 9:
                var link = DrawPath(random);
                using (var directory = TreeSyscalls.OpenRoot(Path.GetDirectoryName(link)!))
                    TreeSyscalls.CreateHardLink(directory, random.Next(4) == 0 ? "\u00ff\n" : $"{"abc"[random.Next(3)]}", parent, name);
                break;
            case 10 when random.Next(2) == 0:
                TreeSyscalls.CreateSymbolicLink(parent, name, $"missing/\u00fe{random.Next(9)}");
                break;
            case 10:
                TreeSyscalls.CreateNode(parent, name, random.Next(2) == 0 ? 0x1000u : 0x2000u, device: 0x103);
                break;
            default:
                ChangeMetadata(random, file ?? parent);
                break;
        }
    }

    private static void ChangeContent(Random random, string path)
    {
        using var file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
        var (offset, data) = (random.Next(5 * Block), new byte[random.Next(1, random.Next(2) == 0 ? 99 : 2 * Block)]);
        random.NextBytes(data);
        if (random.Next(5) == 0)
            RandomAccess.SetLength(file, offset);
        else if (random.Next(4) == 0)
            TreeSyscalls.PunchHole(file, offset, data.Length);
        else
            RandomAccess.Write(file, data, offset);
    }

    private static void ChangeMetadata(Random random, SafeFileHandle file)
    {
        switch (random.Next(6))
        {
            case 0 when TreeSyscalls.StatusOf(file).Type != TreeStatus.SymbolicLink:
                TreeSyscalls.SetMode(file, (uint)random.Next(0x1000) | 0x140);
                break;
            case 1:
                TreeSyscalls.SetOwner(file, (uint)random.Next(70_000), (uint)random.Next(70_000));
                break;
            case 2:
                TreeSyscalls.SetTimes(file, default, new(random.Next(), (uint)random.Next(1_000_000_000)));
                break;
            case 3:
                TreeSyscalls.SetAttribute(file, "user.note", BitConverter.GetBytes(random.Next()));
                break;
            case 4:
                TreeSyscalls.RemoveAttribute(file, "user.note");
                break;
            default:
                TreeSyscalls.SetAttribute(file, "system.posix_acl_default", Acl);
                break;
        }
    }
}
