namespace Orchestrator.Client.Commands.Certificates;

/// <summary>The value of <c>--acme-dns-add</c>.</summary>
internal static class DnsDomainSyntax
{
    public const string Usage = "domain=NAME,provider=CODE,secret=[NAMESPACE/]NAME[,namespace=NAME][,resolver=IP]";

    private static readonly string[] Keys = ["domain", "provider", "secret", "namespace", "resolver"];

    public static DnsDomainDto Parse(string text)
    {
        var pairs = CsvFields.ParsePairs(text);
        if (pairs.Select(pair => pair.Key).Except(Keys).FirstOrDefault() is { } unknown)
            throw new FormatException($"unknown key {unknown}: expected {Usage}");
        var fields = pairs.ToLookup(pair => pair.Key, pair => CsvFields.Required(pair.Key, pair.Value));
        return new DnsDomainDto
        {
            Domain = SingleValue("domain"), Provider = SingleValue("provider"), Secret = SingleValue("secret"),
            Namespaces = [.. fields["namespace"]], Resolvers = [.. fields["resolver"]],
        };

        string SingleValue(string key) => fields[key].ToArray() is [var value]
            ? value
            : throw new FormatException($"exactly one {key} is required: expected {Usage}");
    }

    public static string Format(DnsDomainDto domain) =>
        $"domain={domain.Domain},provider={domain.Provider},secret={domain.Secret}"
        + string.Concat(domain.Namespaces.Select(name => $",namespace={name}"))
        + string.Concat(domain.Resolvers.Select(address => $",resolver={address}"));
}
