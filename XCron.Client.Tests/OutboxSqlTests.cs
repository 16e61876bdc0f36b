using Microsoft.SqlServer.TransactSql.ScriptDom;

namespace XCron.Client.Tests;

/// <summary>No SQL Server runs here. Microsoft's parser reads its statements, which those of Java must equal.</summary>
internal sealed class OutboxSqlTests
{
    [Test]
    public async Task The_parser_of_SQL_Server_accepts_all_statements_and_the_table_of_the_guide()
    {
        var kept = await File.ReadAllLinesAsync(Path.Join(AppContext.BaseDirectory, "outbox-sqlserver.sql"));
        var guide = await File.ReadAllTextAsync(Path.Join(OutboxDatabase.Root, "docs", "guides", "orders.md"));
        var table = guide.Split("```sql").Select(static block => block.Split("```")[0])
            .Single(static block => block.Contains("NVARCHAR"));

        Assert.That(StatementsOf(SqlDialect.SqlServer), Is.EqualTo(kept));
        Assert.That(kept.Append(table).SelectMany(ErrorsIn), Is.Empty);
        Assert.That(StatementsOf(SqlDialect.Standard).SelectMany(ErrorsIn), Is.Not.Empty);
    }

    [Test]
    public async Task The_statements_for_MySQL_are_those_that_Java_must_equal() => Assert.That(
        StatementsOf(SqlDialect.MySql),
        Is.EqualTo(await File.ReadAllLinesAsync(Path.Join(AppContext.BaseDirectory, "outbox-mysql.sql"))));

    [Test]
    public void No_statement_has_a_comment() => Assert.That(
        Enum.GetValues<SqlDialect>().SelectMany(StatementsOf), Has.None.Contains("/*").And.None.Contains("--"));

    private static string[] StatementsOf(SqlDialect dialect)
    {
        var sql = new OutboxSql(dialect, claim: 7);
        return
        [
            OutboxSql.InsertProof(1000), OutboxSql.FindDeletes(), sql.FindNew(1000), sql.FindRefused(1000),
            sql.Claim([1, 2], 1000), sql.ReadBack([1, 2]), sql.Remove([1, 2]), sql.PutBack([1, 2], 1000),
            sql.Refuse([1], 1000), sql.Count(), sql.FirstRefused(), OutboxSql.Insert(1000),
        ];
    }

    private static IEnumerable<string> ErrorsIn(string statement)
    {
        using var text = new StringReader(statement);
        new TSql130Parser(initialQuotedIdentifiers: true).Parse(text, out var errors);
        return errors.Select(error => $"{error.Message} in {statement}");
    }
}
