using System.Globalization;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Syntax;

/// <summary><c>type=bind,source=/a,target=/b,readonly</c>: the long form of --mount.</summary>
public static class MountSyntax
{
    private const string Scratch = "scratch";

    private static readonly string[] Keys =
    [
        "type", "source", "target", "readonly", "consistency", "bind-propagation", "bind-nonrecursive",
        "bind-recursive", "bind-create-src", "volume-nocopy", "volume-label", "volume-driver", "volume-opt",
        "volume-subpath", "tmpfs-size", "tmpfs-mode", "scratch-medium", "scratch-size",
    ];

    public static MountDto Parse(string text)
    {
        var mount = new MountDto { Type = "volume" };
        var scratch = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var (key, value) in CsvFields.ParsePairs(text))
            if (key == "scratch-medium")
                scratch[PodNames.ScratchMedium] = OneOf(key, value ?? "", "disk", "memory");
            else if (key == "scratch-size")
                scratch[PodNames.ScratchSize] =
                    SizeSyntax.ParseBytes(CsvFields.Required(key, value)).ToString(CultureInfo.InvariantCulture);
            else
                Apply(mount, key, value);
        RejectIf(scratch.Count > 0 && mount.Type != Scratch, "scratch-*", mount);
        Check(mount);
        return mount.Type == Scratch ? AsScratch(mount, scratch) : mount;
    }

    /// <summary>Like an emptyDir. In the API: a volume with a reserved driver, which Docker's clients keep.</summary>
    private static MountDto AsScratch(MountDto mount, SortedDictionary<string, string> options)
    {
        if (string.IsNullOrEmpty(mount.Source))
            throw new FormatException("a scratch mount needs source=NAME, by which a task's containers share it");
        var volume = mount.VolumeOptions ?? new VolumeOptionsDto();
        if (volume with { Subpath = null } != new VolumeOptionsDto())
            throw new FormatException("volume-subpath is the only volume-* option of type=scratch");
        volume.DriverConfig = new() { Name = PodNames.ScratchDriver, Options = options.Count > 0 ? options : null };
        return mount with { Type = "volume", VolumeOptions = volume };
    }

    private static void Apply(MountDto mount, string key, string? value)
    {
        switch (key)
        {
            case "type":
                mount.Type = Value().ToLowerInvariant();
                return;
            case "source" or "src":
                mount.Source = value;
                return;
            case "target" or "dst" or "destination":
                mount.Target = Value();
                return;
            case "readonly" or "ro":
                mount.ReadOnly = CsvFields.ParseBool(key, value);
                return;
            case "consistency":
                mount.Consistency = Value().ToLowerInvariant();
                return;
            case "bind-propagation":
                Bind().Propagation = OneOf(key, Value(), "rprivate", "private", "rshared", "shared", "rslave", "slave");
                return;
            case "bind-nonrecursive":
                Bind().NonRecursive = CsvFields.ParseBool(key, value);
                return;
            case "bind-create-src":
                Bind().CreateMountpoint = CsvFields.ParseBool(key, value);
                return;
            case "bind-recursive":
                var recursion = OneOf(key, value ?? "", "enabled", "disabled", "writable", "readonly");
                Bind().NonRecursive = recursion == "disabled";
                Bind().ReadOnlyNonRecursive = recursion == "writable";
                Bind().ReadOnlyForceRecursive = recursion == "readonly";
                return;
            case "volume-nocopy":
                Volume().NoCopy = CsvFields.ParseBool(key, value);
                return;
            case "volume-label":
                Volume().Labels = KeyValues.With(Volume().Labels, Value());
                return;
            case "volume-driver":
                Driver().Name = Value();
                return;
            case "volume-opt":
                Driver().Options = KeyValues.With(Driver().Options, Value());
                return;
            case "volume-subpath":
                Volume().Subpath = Value();
                return;
            case "tmpfs-size":
                Tmpfs().SizeBytes = SizeSyntax.ParseBytes(Value());
                return;
            case "tmpfs-mode":
                Tmpfs().Mode = ParseMode(key, Value());
                return;
            default:
                var hint = Suggestions.DidYouMean(key, Keys) ?? $"valid keys are {string.Join(", ", Keys)}";
                throw new FormatException($"unknown key \"{key}\": {hint}");
        }

        string Value() => CsvFields.Required(key, value);
        BindOptionsDto Bind() => mount.BindOptions ??= new BindOptionsDto();
        VolumeOptionsDto Volume() => mount.VolumeOptions ??= new VolumeOptionsDto();
        DriverDto Driver() => Volume().DriverConfig ??= new DriverDto();
        TmpfsOptionsDto Tmpfs() => mount.TmpfsOptions ??= new TmpfsOptionsDto();
    }

    /// <summary>Octal digits; the leading 0 is optional.</summary>
    internal static uint ParseMode(string key, string text)
    {
        uint mode = 0;
        foreach (var digit in text)
            mode = digit is >= '0' and <= '7' && mode <= 0xFFF
                ? (mode * 8) + (uint)(digit - '0')
                : throw new FormatException($"{key}={text} is not an octal file mode: write it like 1770");
        return mode;
    }

    private static void Check(MountDto mount)
    {
        OneOf("type", mount.Type!, "bind", "volume", "tmpfs", Scratch, "npipe", "cluster", "image");
        if (string.IsNullOrEmpty(mount.Target))
            throw new FormatException("target is missing: add target=/path/in/the/container");
        if (mount.Type == "bind" && string.IsNullOrEmpty(mount.Source))
            throw new FormatException("a bind mount needs source=/path/on/the/host");
        if (mount.Type == "tmpfs" && !string.IsNullOrEmpty(mount.Source))
            throw new FormatException("a tmpfs mount cannot have a source");
        RejectIf(mount.BindOptions is not null && mount.Type != "bind", "bind-*", mount);
        RejectIf(mount is { VolumeOptions: not null, Type: not ("volume" or "cluster" or Scratch) }, "volume-*", mount);
        RejectIf(mount.TmpfsOptions is not null && mount.Type != "tmpfs", "tmpfs-*", mount);
        if (mount.BindOptions is { ReadOnlyForceRecursive: true } or { ReadOnlyNonRecursive: true } && !mount.ReadOnly)
            throw new FormatException("bind-recursive=readonly and bind-recursive=writable also require readonly");
    }

    private static void RejectIf(bool isMisplaced, string options, MountDto mount)
    {
        if (isMisplaced)
            throw new FormatException($"{options} options cannot be used with type={mount.Type}");
    }

    internal static string OneOf(string key, string value, params string[] allowed) =>
        allowed.Contains(value, StringComparer.Ordinal)
            ? value
            : throw new FormatException($"{key}={value}: use one of {string.Join(", ", allowed)}");
}
