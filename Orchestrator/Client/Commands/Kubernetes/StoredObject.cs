using System.Security.Cryptography;
using System.Text;
using Orchestrator.Client.Commands.Stacks;
using Orchestrator.Client.Kubernetes;
using Orchestrator.Client.Stacks;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Kubernetes;

/// <summary>An applied Kubernetes object, kept as a config so that later commands can translate it. Pure.</summary>
/// <param name="Origin"><c>Kind/name</c></param>
internal sealed record StoredObject(string Origin, TaskFileDto Config)
{
    private const int MaxReadableLength = 44;

    /// <summary>The pseudo file name of the object in errors and warnings.</summary>
    public ComposeFile Source => new($"applied:{Origin}", $"applied {Origin}", "");

    public static IReadOnlyList<StoredObject> In(NamespaceObjectsDto state) =>
    [
        .. from config in state.Configs
        let origin = config.Spec.Labels?.GetValueOrDefault(AppliedLabels.Origin)
        where origin is not null && config.Spec.Name == NameOf(origin)
        select new StoredObject(origin, config),
    ];

    /// <summary>The stack label lets <c>stack rm</c> remove the config together with the services.</summary>
    public static TaskFileSpecDto RequestFor(Manifest manifest)
    {
        var origin = KubeName.Of(manifest).Origin;
        return new TaskFileSpecDto
        {
            Name = NameOf(origin),
            Labels = new Dictionary<string, string>
            {
                [AppliedLabels.Origin] = origin, [StackLabels.Namespace] = StackNames.Applied,
            },
            Data = Encoding.UTF8.GetBytes(manifest.ToStoredText()),
        };
    }

    public bool Has(TaskFileSpecDto request) =>
        (Config.Spec.Data ?? default).Span.SequenceEqual((request.Data ?? default).Span);

    /// <summary>Checks that the content matches the origin label, because managers authorize writes by label.</summary>
    /// <exception cref="ComposeException">the config was changed by hand, or its data is hidden</exception>
    public Manifest Read() =>
        ManifestReader.Read([new ManifestFile(Source, Data.ToArray())]) is [var only]
            && KubeName.Of(only).Origin == Origin
            ? only
            : throw Invalid($"config {Config.Spec.Name} has other objects");

    private ReadOnlyMemory<byte> Data =>
        Config.Spec.Data ?? throw Invalid("it has hidden values, and reading them needs the permission update service");

    private ComposeException Invalid(string text) => new([new(new(Source, 0), text, true)]);

    /// <summary>The hash distinguishes names that are truncated or have characters replaced.</summary>
    private static string NameOf(string origin)
    {
        var readable = origin.Take(MaxReadableLength)
            .Select(c => c == '/' ? '.' : char.IsAsciiLetterOrDigit(c) ? char.ToLowerInvariant(c) : '-');
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(origin)))[..10];
        return $"{StackNames.Applied}.{string.Concat(readable)}.{hash}";
    }
}
